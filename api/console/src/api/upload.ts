// Uploads a file by the protocol of tus.io. A node keeps what it has got, so the same file goes on where it stopped.

import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { pause, problemOf, send } from './request';

const PIECE = 8 << 20;
const TUS = { 'tus-resumable': '1.0.0' };

/** How many pieces in a row may fail. */
const FAILURES_MAX = 5;

type Progress = (bytes: number) => void;

export async function digest(file: Blob, progress: Progress, signal: AbortSignal): Promise<string> {
  const hash = sha256.create();
  // Small pieces keep the page responsive.
  for (let at = 0; at < file.size; at += PIECE / 8) {
    hash.update(new Uint8Array(await file.slice(at, at + PIECE / 8).arrayBuffer()));
    signal.throwIfAborted();
    progress(at);
  }
  return bytesToHex(hash.digest());
}

export async function upload(file: Blob, path: string, sum: string, progress: Progress, signal: AbortSignal) {
  const metadata = `path ${btoa(path)},sha256 ${btoa(sum)},resume`;
  const offset = (answer: Response) => Number(answer.headers.get('upload-offset'));
  for (let failures = 0; ; failures++) {
    const headers = { ...TUS, 'upload-length': String(file.size), 'upload-metadata': metadata };
    const begun = await send({ method: 'POST', path: '/uploads', headers, signal });
    const place = (begun.headers.get('location') ?? '').replace('/api/v1', '');
    try {
      let at = offset(begun);
      do {
        progress(at);
        const headers = { ...TUS, 'upload-offset': String(at), 'content-type': 'application/offset+octet-stream' };
        const body = file.slice(at, at + PIECE);
        at = offset(await send({ method: 'PATCH', path: place, headers, body, signal, isLong: true }));
        failures = 0;
      } while (at < file.size);
      return;
    } catch (error) {
      // The node has another part than we thought, or this is another node.
      const mayGoOn = [404, 409, 503, 504].includes(problemOf(error).status ?? 0);
      if (!mayGoOn || failures >= FAILURES_MAX) throw error;
      await pause(1000);
    }
  }
}
