import { expect, test, vi } from 'vitest';
import { pageFor } from '../src/pages/site/advice';
import type { Finding } from '../src/pages/site/needs';
import { filtered } from '../src/site/filter';
import { address6Of } from '../src/site/ipv6';
import { detailOf, stepDetail, type Machine, type Step } from '../src/site/machine';
import { causesOf, type Card } from '../src/site/why';

vi.mock('../src/api/link.svelte', () => ({ link: {} }));

const ADDRESS = '2001:db8:77:0:5054:ff:fe00:1';
const NOW = '2026-01-01T00:00:00Z';
const machine = (name: string, fields: object) =>
  ({ name, uuid: name.padEnd(36), bootenv: 'local', ...fields }) as Machine;
const step = (fact: Step['fact']) => ({ fact, at: NOW, times: 1, address6: ADDRESS }) as Step;
const ordered = (...steps: Step[]) =>
  machine('m', { bootenv: 'debian', install: { phase: 'armed', ordered_at: NOW }, steps });

test('a machine is found by its IPv6 address however that is written, and by its network', () => {
  const machines = [
    machine('six', { addresses6: [ADDRESS], macs: ['52:54:00:00:00:01'] }),
    machine('both', { address: '10.77.0.2', addresses6: ['2001:db8:78::12'] }),
    machine('four', { address: '10.77.0.3' }),
  ];
  for (const [typed, expected] of [
    [ADDRESS, 'six'],
    ['[2001:DB8:0077::5054:00ff:fe00:1]', 'six'],
    ['2001:db8:78::1', ''],
    ['2001:db8:77::/64', 'six'],
    ['2001:db8::/32', 'six both'],
    ['::/0', 'six both'],
    ['2001:db8:78:*', 'both'],
    ['fe00:1', 'six'],
    ['52:54:00:00:00:01', 'six'],
    [`${ADDRESS} 10.77.0.3`, 'six four'],
  ] as const) {
    expect(
      filtered(machines, typed)
        .map(({ name }) => name)
        .join(' '),
      typed,
    ).toBe(expected);
  }
  for (const word of ['', ':', 'abc', '10.77.0.1', '1::2::3']) expect(address6Of(word), word).toBeUndefined();
});

test('an address that the running OS takes does not begin an install', () => {
  expect(detailOf(ordered(step('bound'))).text).toBe('');
  expect(detailOf(ordered(step('offered'), step('bound'))).text).toBe('last step: address');
  expect(stepDetail(step('bound'))).toBe(ADDRESS);
});

test('a machine would get no address only if no subnet of either family answers', () => {
  const [full, off] = [
    { reason: 'no_address', why: 'full' },
    { subnet6: 'lab', address6: null, why: 'off' },
  ];
  const served = { subnet6: 'lab', address6: ADDRESS };
  const cases: [Partial<Card>, string[]][] = [
    [{ dhcp6: [off] }, ['off subnets6']],
    [{ dhcp6: [served, off] }, []],
    [{ now: [full], dhcp6: [served] }, []],
    [{ now: [full], dhcp6: [off] }, ['full addresses']],
    [{ now: [{ address: '10.77.0.2' }], dhcp6: [off] }, []],
  ];
  for (const [fields, expected] of cases) {
    const card = { mac: 'a', leases: [], refusals: [], now: [], unheard: [], ...fields };
    const causes = causesOf(ordered(), [card], undefined, Date.parse(NOW));
    expect(
      causes.map(({ text, remedy }) => `${text} ${remedy}`),
      JSON.stringify(fields),
    ).toEqual(expected);
  }
});

test('a finding about DHCPv6 leads to its subnet, or else to all', () => {
  const named = ['objects', 'subnets6', 'lab'];
  expect(pageFor({ check: 'dhcp6' } as Finding)).toEqual(['objects', 'subnets6']);
  expect(pageFor({ check: 'dns', kind: 'subnet6', key: 'lab' } as Finding, named)).toEqual(named);
});
