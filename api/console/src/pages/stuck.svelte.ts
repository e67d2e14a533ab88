// Asks why machines do not boot. No event tells of a request that DHCP has refused.

import { SvelteMap } from 'svelte/reactivity';
import { pause, read } from '../api/request';
import { isHeld, isOpen, stateOf, type Machine } from '../site/machine';
import { restAfter } from '../site/rest';
import { session } from '../site/session.svelte';
import { CARDS_MAX, cardOf, causesOf, type Card, type Cause, type Plan } from '../site/why';

/** The least pause after each machine. */
const REST_MS = 250;

/** The least time between two questions about one machine. */
const AGAIN_MS = 5000;

/** What DHCP knows of the cards of a machine. Nothing if the role does not see leases. */
export async function readCards(macs: string[]): Promise<Card[]> {
  if (!session.may('read', 'leases')) return [];
  const readCard = async (mac: string) => cardOf(mac, await read('/leases/{key}/why', { $: mac }), Date.now());
  return Promise.all(macs.slice(0, CARDS_MAX).map(readCard));
}

/** Whether a machine should boot, and does not get on. */
function isWaiting(machine: Machine): boolean {
  const last = machine.steps?.at(-1)?.fact;
  const isBeforeScript = isOpen(machine) && (last === 'offered' || last === 'bound' || last === 'loader');
  return isBeforeScript || ['pending', 'late', 'held', 'broken'].includes(stateOf(machine));
}

/** Asks about one of these machines after the other, as long as the component lives. Returns the first cause of each. */
export function firstCauses(machines: () => Machine[]): (machine: Machine) => Cause | undefined {
  const known = new SvelteMap<string, { cards: Card[]; plan?: Plan; at: number }>();
  const askedAt = (machine: Machine) => known.get(machine.uuid)?.at ?? 0;

  async function askNext() {
    let next: Machine | undefined;
    for (const machine of machines()) {
      if ((!next || askedAt(machine) < askedAt(next)) && isWaiting(machine)) next = machine;
    }
    if (!next || Date.now() - askedAt(next) < AGAIN_MS) return;
    const begun = Date.now();
    // A plan renders all files of the machine, so it is read only where it has something to say.
    const needsPlan = isHeld(next) || next.available === false;
    const [cards, plan] = await Promise.all([
      readCards(next.macs ?? []).catch(() => []),
      needsPlan ? read('/boot/explain', { machine: next.uuid }).catch(() => undefined) : undefined,
    ]);
    known.set(next.uuid, { cards, plan, at: Date.now() });
    await pause(restAfter(Date.now() - begun, 0));
  }

  $effect(() => {
    let isOver = false;
    const keepAsking = async () => {
      for (await pause(REST_MS); !isOver; await pause(REST_MS)) {
        if (!document.hidden && !session.hasEnded) await askNext();
      }
    };
    void keepAsking();
    return () => (isOver = true);
  });

  return (machine) => {
    const answer = known.get(machine.uuid);
    return answer && isWaiting(machine) ? causesOf(machine, answer.cards, answer.plan, answer.at)[0] : undefined;
  };
}
