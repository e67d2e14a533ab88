// Nodes advise programs and the command line. The console has other controls.

const STALE =
  'Somebody else has changed this in the meantime, so your change was not saved. ' +
  'Close this review, look at their change, and review yours again.';

/** The console gives up no disk, on purpose. */
const GIVE_UP = '. To erase a disk that is kept or has another owner, use `--give-up` on the command line';

/** What a refusal says to people. */
export function plainly(detail: string, { code, advice }: { code?: string | null; advice?: string | null }): string {
  if (code === 'stale') return STALE;
  return detail.replace(advice ?? '', '') + (code === 'data_loss' ? GIVE_UP : '');
}
