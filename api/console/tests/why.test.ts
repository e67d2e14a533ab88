import { expect, test, vi } from 'vitest';
import { filtered } from '../src/site/filter';
import { detailOf, isHeld, stateOf, type Machine, type Step } from '../src/site/machine';
import { Runs, type ReadJob } from '../src/site/runs';
import { causesOf, isToldBy, type Card, type Plan } from '../src/site/why';

const START = Date.parse('2026-01-01T00:00:00Z');
const at = (secs: number) => new Date(START + secs * 1000).toISOString();
const step = (fact: Step['fact'], secs: number, boots?: string) => ({ fact, at: at(secs), times: 1, boots }) as Step;
const machine = (fields: object = {}) =>
  ({ name: 'm', uuid: 'u', macs: ['a'], bootenv: 'local', ...fields }) as Machine;
const ordered = (...steps: Step[]) =>
  machine({ bootenv: 'debian', install: { phase: 'armed', ordered_at: at(0) }, steps });
const card = (fields: Partial<Card>): Card => ({ mac: 'a', leases: [], refusals: [], now: [], unheard: [], ...fields });
const refused = (reason: string, secs: number, type = 'discover'): Card['refusals'][number] => ({
  node: 'n1',
  type,
  outcome: 'silence',
  reason,
  why: reason,
  times: 1,
  secs_ago: 0,
  at: START + secs * 1000,
});
const told = (whom: Machine, cards: Card[], plan?: Plan) =>
  causesOf(whom, cards, plan, START + 100_000).map((it) => it.text);

test('a refusal is the cause until the machine comes further', () => {
  const cases: [string, Machine, Card['refusals'], string[]][] = [
    ['a full pool', ordered(), [refused('no_address', 10)], ['no_address']],
    ['a relay without a subnet', ordered(), [refused('unknown_subnet', 10)], ['unknown_subnet']],
    ['a reason that is new', ordered(), [refused('new', 10)], ['new']],
    ['no install', machine(), [refused('no_address', 10)], ['no_address']],
    ['the latest', ordered(), [refused('subnet_off', 10), refused('no_address', 20)], ['no_address']],
    ['a node elsewhere', ordered(), [refused('no_identifier', 11), refused('no_address', 10)], ['no_address']],
    ['an offer since', ordered(step('offered', 20)), [refused('no_address', 10)], []],
    ['another node answered', ordered(step('offered', 10)), [refused('no_quorum', 11)], []],
    ['refused after its kernel', ordered(step('kernel', 10)), [refused('no_address', 30)], ['no_address']],
    ['an installer beside a proxy', ordered(step('kernel', 10)), [refused('not_for_proxy', 30)], []],
    ['no network boot beside a proxy', ordered(), [refused('not_for_proxy', 30)], []],
    [
      'the router after a proxy answer',
      ordered({ ...step('offered', 10), proxy: true }),
      [refused('foreign_server', 30, 'request')],
      [],
    ],
    [
      'another server after an offer',
      ordered(step('offered', 10)),
      [refused('foreign_server', 30, 'request')],
      ['foreign_server'],
    ],
    ['a release', ordered(), [refused('no_quorum', 10, 'release')], []],
    ['long before the order', ordered(), [refused('no_address', -7200)], []],
  ];
  for (const [name, whom, refusals, causes] of cases) expect(told(whom, [card({ refusals })]), name).toEqual(causes);
});

test('a refusal names its subnet, and is no failure once its cause is gone', () => {
  const full = { ...refused('no_address', 10), subnets: ['lab'] };
  const gone = { ...full, resolved: true, at: full.at + 5000 };
  const cause = (...refusals: Card['refusals']) => causesOf(ordered(), [card({ refusals })], undefined, START)[0];
  expect(cause(full)).toMatchObject({ tone: 'failed', title: 'It got no address in subnet lab', subnet: 'lab' });
  expect(cause(gone, refused('no_identifier', 20))).toMatchObject({ tone: 'late', title: 'It has to ask again' });
  expect(cause(gone, full)?.tone).toBe('failed');
});

test('any card can be refused, but a spare one of a running system is no cause', () => {
  const leased = card({ leases: [{ state: 'bound', bound_at: at(-50) }] });
  const cards = [leased, card({ mac: 'b', refusals: [refused('unknown_subnet', 10)] })];
  expect(told(ordered(), cards)).toEqual(['unknown_subnet']);
  expect(told(machine(), cards)).toEqual([]);
  const besideRouter = machine({ steps: [{ ...step('bound', 1), proxy: true, address: '10.0.0.9' }] });
  expect(told(besideRouter, cards.slice(1))).toEqual([]);
});

test('silence is foreseen only if no subnet would answer', () => {
  const full = { reason: 'no_address', why: 'full' };
  expect(told(ordered(), [card({ now: [full] })])).toEqual(['full']);
  expect(told(ordered(), [card({ now: [full, { address: '10.0.0.9' }] })])).toEqual([]);
});

test('a held machine says why', () => {
  const held = ordered(step('script', 5, 'hold'));
  expect([isHeld(held), isHeld(machine({ bootenv: 'hold' }))]).toEqual([true, true]);
  expect(told(held, [], { target: 'hold', reason: 'no medium' })).toEqual(['no medium']);
  const tooLong: Plan = { target: 'install', kernel_args_held_by: { grub: 'too long' } };
  expect([told(held, [], tooLong), told(ordered(), [], tooLong)]).toEqual([['too long'], []]);
  expect(isHeld(ordered(step('script', 5, 'hold'), step('script', 15, 'debian')))).toBe(false);
});

test('the code of a reason chooses the remedy, and its text does not', () => {
  const remedy = (reason_code: Plan['reason_code']) =>
    causesOf(ordered(), [], { target: 'hold', reason: 'run `muster media add x`', reason_code }, START)[0]?.remedy;
  expect([remedy('no_medium'), remedy('no_bootenv'), remedy('unavailable')]).toEqual(['content', 'boot', 'bootenv']);
});

test('a machine whose plan is fine says why it was told to wait', () => {
  const plan: Plan = { target: 'install', last_wait: 'wrong address' };
  const waiting = ordered(step('script', 5, 'hold'));
  expect(told(waiting, [], plan)).toEqual(['wrong address']);
  expect(told(waiting, [], { ...plan, reason: 'no medium' })).toEqual(['no medium']);
  expect(told(ordered(step('kernel', 9)), [], plan)).toEqual([]);
});

test('an address from the router is no boot, and a script with a reason is a wait', () => {
  const address = { ...step('bound', 9), proxy: true };
  expect(detailOf(ordered(address)).text).toBe('');
  expect(detailOf(ordered({ ...step('offered', 8), proxy: true }, address)).text).toBe('last step: address');
  expect(isHeld(ordered({ ...step('script', 5, 'debian'), why: 'a template fails' }, address))).toBe(true);
});

test('only an install that has succeeded gives a machine its OS', () => {
  const all = ['installed', 'failed', 'armed'].map((phase) => machine({ install: { phase, bootenv: 'debian' } }));
  expect(filtered(all, 'os=debian')).toEqual(all.slice(0, 1));
});

test('a filter names a state by its word or by its key', () => {
  const all = [ordered(), machine({ status_flag: 'waiting' }), machine()];
  const found = ['is:pending', 'is:ordered', 'is:waiting', 'is:held'].map((text) => filtered(all, text).map(stateOf));
  expect(found).toEqual([['pending'], ['pending'], ['held'], ['held']]);
});

test('the title of a cause has the word of the state', () => {
  const plan: Plan = { target: 'hold', reason: 'no medium' };
  const all = [
    machine({ bootenv: 'live', status_flag: 'broken' }),
    { ...ordered(), status_flag: 'waiting' },
    ordered(),
  ];
  expect(all.map((it) => [stateOf(it), causesOf(it, [], plan, START)[0]?.title])).toEqual([
    ['broken', 'It is broken'],
    ['held', 'It is waiting'],
    ['pending', 'It cannot boot'],
  ]);
});

test('a machine in a job is not idle', () => {
  const all = ['working', 'stuck', 'asking', 'queued'].map((status_flag) => machine({ status_flag }));
  const stuck = (run?: object) => detailOf(machine({ status_flag: 'stuck', run })).text;
  expect(stuck({ job: 7, name: 'burn-in', phase: 'failed' })).toBe('failed in job 7, burn-in');
  expect(stuck()).toBe('stopped in a job');
  expect([filtered(all, 'is:idle').length, filtered(all, 'is:stuck').length]).toEqual([0, 1]);
});

test('the machines of a job are read once, and an answer does not undo a later event', async () => {
  const items = ['a', 'b'].map((uuid) => ({ uuid, phase: 'queued' as const }));
  const readJob = vi.fn<ReadJob>(async () => ({ items, revision: 10 }));
  const runs = new Runs(readJob, () => {});
  const reading = runs.takeJob({ id: 7, name: 'burn-in', phase: 'running' });
  runs.takeRun(7, { uuid: 'a', phase: 'done' }, 11);
  await reading;
  await runs.takeJob({ id: 7, name: 'burn-in', phase: 'paused' });
  expect([runs.of('a'), runs.of('b')]).toEqual([undefined, { job: 7, name: 'burn-in', phase: 'queued' }]);
  expect(readJob).toHaveBeenCalledTimes(1);
});

test('another boot server is a cause until the machine fetches its script', () => {
  const plan: Plan = {
    target: 'install',
    dhcp_notes: [
      { code: 'port_reservation', text: 'holder' },
      { code: 'other_boot_server', text: 'elsewhere' },
    ],
  };
  expect(told(ordered(step('offered', 10)), [], plan)).toEqual(['elsewhere']);
  expect(told(ordered(step('script', 10, 'debian')), [], plan)).toEqual([]);
  expect(told(machine(), [], plan)).toEqual([]);
});

test('the timeline repeats no cause, and keeps the reason of an earlier wait', () => {
  const waited = (why: string) => ({ ...step('script', 1, 'debian'), why });
  const broken = 'files.answers: template `t`: line 1: `machine.nmae` is unknown';
  const plan = { target: 'install', files_problem: broken } as Plan;
  const causes = causesOf(ordered(waited(broken)), [], plan, START);
  expect(isToldBy(causes, waited(broken))).toBe(true);
  expect(isToldBy(causes, waited('the install cannot start without a quorum'))).toBe(false);
  expect(isToldBy([], waited(broken))).toBe(false);
});
