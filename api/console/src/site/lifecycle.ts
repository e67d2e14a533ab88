// The fields in which nodes say where a machine stands. Only searches have them.

/** Who has taken a machine out of service. */
export interface ServiceNote {
  reason: string;
  at: string;
  by: string;
}

/** A role may hide each of these. */
export type Lifecycle = {
  status?: string;
  status_reason?: string;
  status_flag?: string | null;
  disk?: { contents: string; bootenv?: string | null; title?: string | null; since?: string | null };
  diskless?: { title: string; since: string; failure?: string | null } | null;
  maintenance?: ServiceNote | null;
  retired?: ServiceNote | null;
};

export function lifecycleOf({
  status,
  status_reason,
  status_flag,
  disk,
  diskless,
  maintenance,
  retired,
}: Lifecycle = {}): Lifecycle {
  return { status, status_reason, status_flag, disk, diskless, maintenance, retired };
}

export const LIFECYCLE_FIELDS = Object.keys(lifecycleOf());
