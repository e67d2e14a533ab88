// Which uploads nobody is working on any more.

/** How long an upload is left alone: somebody may be about to add it as a medium. */
const GRACE_MS = 24 * 3600_000;

export type Uploaded = { path: string; updated_at: string };

/** The paths of the uploads that are at least a day old. */
export const abandoned = (uploads: Uploaded[], now: number) =>
  uploads.filter((it) => now - Date.parse(it.updated_at) >= GRACE_MS).map((it) => it.path);
