// Runs oidc-provider on loopback, with a new key at each start. Alice is in the group `ops`.
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const { HOME, PORT, BACK_PORT, SITE, ALGORITHM } = process.env;
const curve = { ES256: 'P-256', ES384: 'P-384' }[ALGORITHM];
const type = curve ? 'ec' : ALGORITHM === 'EdDSA' ? 'ed25519' : 'rsa';
const { privateKey } = generateKeyPairSync(type, { namedCurve: curve, modulusLength: 2048 });

const provider = new Provider(`https://127.0.0.1:${PORT}`, {
  clients: [{
    client_id: 'muster',
    application_type: 'native',
    token_endpoint_auth_method: 'none',
    grant_types: ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code'],
    redirect_uris: ['http://127.0.0.1/callback', 'http://localhost/back'],
    id_token_signed_response_alg: ALGORITHM,
    backchannel_logout_uri: `${SITE}/sign-on/logout`,
    backchannel_logout_session_required: true,
  }],
  jwks: { keys: [privateKey.export({ format: 'jwk' })] },
  enabledJWA: { idTokenSigningAlgValues: [ALGORITHM] },
  pkce: { required: () => true },
  claims: { profile: ['preferred_username'], groups: ['groups'] },
  conformIdTokenClaims: false,
  features: { deviceFlow: { enabled: true }, backchannelLogout: { enabled: true } },
  // The default dispatcher refuses loopback, where the node takes logouts.
  fetch: (url, options) => fetch(url, { ...options, dispatcher: undefined, signal: AbortSignal.timeout(30_000) }),
  findAccount: (_, name) => ({
    accountId: name,
    claims: () => ({ sub: name, preferred_username: name, groups: [name === 'alice' ? 'ops' : 'sales'] }),
  }),
});

// Lets devices ask each second, and logs what they are told.
provider.use(async (context, next) => {
  await next();
  if (context.body?.device_code) context.body.interval = 1;
  if (context.body?.error) console.log(context.body.error);
});

// A page to which the browser returns. It shows its own URL.
http.createServer((request, answer) => answer.end(`http://localhost${request.url}`)).listen(Number(BACK_PORT), '127.0.0.1');

const tls = { cert: readFileSync(`${HOME}/server.pem`), key: readFileSync(`${HOME}/server.key`) };
createServer(tls, provider.callback()).listen(Number(PORT), '127.0.0.1', () => console.log('listening'));
