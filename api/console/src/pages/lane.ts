// Cuts the latest boot of a machine into blocks.

import { isOpen, stateOf, stepsOf, type Machine, type Step } from '../site/machine';

export interface Block {
  step: Step;
  phase: 'network' | 'files' | 'system' | 'silence';
  /** Milliseconds since the first step. */
  from: number;
  to: number;
}

const isOfFirmware = ({ fact }: Step) => fact === 'offered' || fact === 'bound' || fact === 'loader';

/** The steps of the latest boot. After an install, the boot from the disk does not count as one. */
export function latestBoot(machine: Machine): Step[] {
  let steps = stepsOf(machine);
  const end = steps.findLastIndex((it) => it.fact === 'install');
  const isInstallLast = end >= 0 && !isOpen(machine) && !steps.slice(end).some((it) => it.fact === 'kernel');
  if (isInstallLast) steps = steps.slice(0, end + 1);
  const hasEnded = (step?: Step) => step && !isOfFirmware(step) && step.fact !== 'script';
  const start = steps.findLastIndex((it, at) => isOfFirmware(it) && hasEnded(steps[at - 1]));
  return steps.slice(Math.max(start, 0));
}

/** Each step lasts until the next one. The last one lasts until now if the machine is still awaited. */
export function laneOf(machine: Machine, now: number): Block[] {
  const all = latestBoot(machine);
  const steps = all.filter((it) => it.fact !== 'stalled');
  const state = stateOf(machine);
  const start = Date.parse(steps[0]?.at ?? '');
  const since = (time: string) => Date.parse(time) - start;
  const blocks = steps.flatMap((step, at): Block[] => {
    const next = steps[at + 1];
    const last = state === 'installing' || state === 'pending' ? now - start : since(step.until ?? step.at);
    const isLoaded =
      step.fact === 'reported' || (step.fact === 'file' && steps.slice(0, at).some((it) => it.fact === 'reported'));
    const phase = isOfFirmware(step) ? 'network' : isLoaded ? 'system' : 'files';
    return step.fact === 'install'
      ? []
      : [{ step, phase, from: since(step.at), to: Math.max(next ? since(next.at) : last, since(step.at)) }];
  });
  const [stall, from] = [all.at(-1), blocks.at(-1)?.to ?? 0];
  return state === 'late' && stall && blocks.length
    ? [...blocks, { step: stall, phase: 'silence', from, to: now - start }]
    : blocks;
}
