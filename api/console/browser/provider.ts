// The smallest OpenID Connect provider: it signs Alice on without a question. `node/tests/program/sign_on.rs` has the
// same steps with a certified one.

import { execFileSync } from 'node:child_process';
import { createHash, createPublicKey, sign } from 'node:crypto';
import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';

export const ISSUER = 'https://10.77.0.3:9443';

const wishes =
  '-noenc -newkey rsa:2048 -subj /CN=provider -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:10.77.0.3';
/** The key of this host, and its certificate. */
export const KEY_PAIR = execFileSync('openssl', ['req', '-x509', ...wishes.split(' '), '-keyout', '-'], {
  encoding: 'utf8',
  stdio: 'pipe',
});
export const CERTIFICATE = KEY_PAIR.slice(KEY_PAIR.indexOf('-----BEGIN CERTIFICATE'));

let asked = new URLSearchParams();

function idToken(): string {
  const iat = Math.floor(Date.now() / 1000);
  const person = { sub: '1', preferred_username: 'alice', groups: ['ops'] };
  const claims = { iss: ISSUER, aud: 'muster', iat, exp: iat + 600, nonce: asked.get('nonce'), ...person };
  const signed = [{ alg: 'RS256', kid: '1' }, claims]
    .map((it) => Buffer.from(JSON.stringify(it)).toString('base64url'))
    .join('.');
  return `${signed}.${sign('sha256', Buffer.from(signed), KEY_PAIR).toString('base64url')}`;
}

createServer({ key: KEY_PAIR, cert: CERTIFICATE }, async (request, answer) => {
  const { pathname, searchParams } = new URL(request.url ?? '', ISSUER);
  const send = (body: object) => answer.setHeader('content-type', 'application/json').end(JSON.stringify(body));
  if (pathname === '/authorize') {
    asked = searchParams;
    answer.writeHead(302, { location: `${asked.get('redirect_uri')}?code=1&state=${asked.get('state')}` }).end();
  } else if (pathname === '/token') {
    const verifier = new URLSearchParams(await text(request)).get('code_verifier') ?? '';
    const isRight = createHash('sha256').update(verifier).digest('base64url') === asked.get('code_challenge');
    send(isRight ? { id_token: idToken() } : { error: 'invalid_grant' });
  } else if (pathname === '/keys') {
    send({ keys: [{ ...createPublicKey(CERTIFICATE).export({ format: 'jwk' }), kid: '1' }] });
  } else {
    send({
      issuer: ISSUER,
      authorization_endpoint: `${ISSUER}/authorize`,
      token_endpoint: `${ISSUER}/token`,
      jwks_uri: `${ISSUER}/keys`,
    });
  }
}).listen(9443, '10.77.0.3');
