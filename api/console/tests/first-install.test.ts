// The rules of the setup page and of the install form.

import { expect, test } from 'vitest';
import type { Schema } from '../src/api/types';
import { diskChoices, paramsOf } from '../src/pages/install/params';
import { answersOf, dangerOf, formOf, unknownBootenvOf } from '../src/pages/setup/answers';
import type { Hardware } from '../src/site/hardware';

const suggested: Schema['SiteAnswers'] = {
  name: 'lab',
  cidr: '10.0.0.0/24',
  mode: 'full',
  pool: '10.0.0.100-10.0.0.199',
  router: '10.0.0.1',
  dns_servers: ['10.0.0.1', '10.0.0.2'],
  ssh_keys: ['ssh-ed25519 AAAA ana', 'ssh-ed25519 AAAB bo'],
};

test('the form keeps the suggestions, and sends no hidden field in proxy mode', () => {
  expect(answersOf(formOf(suggested))).toEqual(suggested);
  const { pool, router, dns_servers } = answersOf({ ...formOf(suggested), mode: 'proxy' });
  expect([pool, router, dns_servers]).toEqual([undefined, undefined, []]);
});

test('full mode is dangerous unless a probe has found no DHCP server', () => {
  const quiet = { interface: 'eth0', address: '10.0.0.5', dhcp_servers: [], suggested };
  const routed = { ...quiet, dhcp_servers: ['10.0.0.1'] };
  expect(dangerOf(routed, 'full')).toContain('10.0.0.1');
  expect(dangerOf({ ...quiet, probe_error: 'not permitted' }, 'full')).toContain('could not check');
  expect([dangerOf(quiet, 'full'), dangerOf(routed, 'proxy')]).toEqual([undefined, undefined]);
});

test('unknown machines boot their disk beside a router, unless somebody has chosen otherwise', () => {
  const decided = { interface: 'eth0', address: '10.0.0.5', dhcp_servers: [], suggested };
  const open = { ...decided, asks_about_unknown: true };
  expect([unknownBootenvOf(open, 'proxy'), unknownBootenvOf(open, 'full')]).toEqual(['local', 'hold']);
  expect([unknownBootenvOf(open, 'proxy', 'hold'), unknownBootenvOf(decided, 'proxy')]).toEqual(['hold', undefined]);
});

test('an OS has the params that its templates and their hooks read', () => {
  const bootenv = {
    name: 'os',
    kernel_args: '{{ params.console }}',
    files: [{ path: 'a', template: 'main' }],
    checks: null,
  };
  const templates = Object.entries({
    main: '{% include "part" %}{% set ignores = {`registration`: 1} %}',
    part: '{% include "main" %}{{ render(template=params["install-late"]) }}',
    hook: '{{ params.room }}',
    other: '{{ params.pods }}',
  }).map(([name, contents]) => ({ name, contents }));
  const values = [
    { name: 'install-late', value: 'hook' },
    { name: 'unread', value: 'other' },
  ];
  expect([...paramsOf(bootenv, templates, values)].sort().join(' ')).toBe(
    'architecture console install-disk install-late install-medium room secure-boot',
  );
});

test('a disk is picked by what only it has', () => {
  const disk = (name: string, serial: string, wwn: string) =>
    ({ name, serial, wwn, size_mb: 1 }) as Hardware['disks'][number];
  const choices = diskChoices([disk('sda', 'A', '1'), disk('sdb', 'B', '2'), disk('sdc', 'B', '')]);
  expect(choices.map(({ value }) => value)).toEqual([
    { serial: 'A' },
    { wwn: '2' },
    { path: '/dev/sdc' },
    { size: 'smallest' },
    { size: 'largest' },
  ]);
});
