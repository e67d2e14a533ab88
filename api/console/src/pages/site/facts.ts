// The facts of a diagnosis that the page uses. The OpenAPI document leaves their form open.

import type { Schema } from '../../api/types';

export interface Pool {
  name: string;
  pool: number;
  taken: number;
}

export const poolsOf = (diagnosis?: Schema['Diagnosis']) =>
  ((diagnosis?.cluster?.subnets ?? []) as Pool[]).filter((it) => it.pool > 0);

export const diskOf = (diagnosis: Schema['Diagnosis'] | undefined, node: string) =>
  diagnosis?.nodes?.find((it) => it.name === node)?.host.disk as { free: number; size: number } | null | undefined;
