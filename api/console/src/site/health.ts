// The hardware health that a BMC reports.

import type { Schema } from '../api/types';
import type { Tone } from './machine';

export type Health = Schema['MachineHealth'];

/** No event tells that a fault has gone, and nodes ask the BMCs every two minutes. */
export const HEALTH_FRESHNESS = { on: ['alert'], everyMs: 60_000, restMs: 2000, isCostly: true };

/** The worst first. */
export const LEVELS: { level: string; tone: Tone; word: string }[] = [
  { level: 'critical', tone: 'failed', word: 'Critical' },
  { level: 'warning', tone: 'late', word: 'Warning' },
  { level: 'ok', tone: 'good', word: 'OK' },
];

export const lookOf = (level?: string | null) => LEVELS.find((look) => look.level === level);

export const isFaulty = (health?: Health) => health?.status === 'critical' || health?.status === 'warning';
