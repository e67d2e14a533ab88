// What people call the fields of objects. A field that is not listed gets its name in plain spelling.

import { capital } from '../site/words';

const LABELS = new Map(
  Object.entries({
    always: 'Steps that always run',
    approve: 'Question to approve',
    arch: 'Architecture',
    at_once: 'Machines at a time',
    balancers: 'Load balancers',
    bmc: 'BMC',
    boot_stall_secs: 'A boot is late after (seconds)',
    bootenv: 'Bootenv',
    ca: 'CA certificate',
    cards: 'NICs',
    chain: 'Certificate chain',
    cidr: 'Network',
    contents: 'Text',
    destroys: 'Destroys data',
    first: 'First address',
    initrds: 'Initrds',
    installs: 'Installs an OS',
    kernel_args: 'Kernel arguments',
    kinds: 'On',
    last: 'Last address',
    lease_secs: 'Lease time (seconds)',
    loaders: 'Boot loaders',
    mac: 'MAC address',
    macs: 'MAC addresses',
    needs: 'Params that it needs',
    next_server: 'Boot server',
    on: 'On machines with',
    one: 'On one machine only',
    options: 'DHCP options',
    router_advertisement: 'Send router advertisements',
    secure: 'Is a secret',
    selector: 'Only machines with labels',
    serial: 'Serial number',
    service_address: 'Virtual IP',
    service_addresses: 'Virtual IPs',
    system: 'OS',
    ttl_secs: 'Time to live (seconds)',
    unknown_bootenv: 'Bootenv for unknown machines',
    verbs: 'Allows',
  }),
);

const CAPITALS = /\b(bios|bmc|dhcp|dns|gb|https?|id|iso|ntp|ssh|url|uuid)\b/g;

/** A name in plain spelling. */
export function spelled(name: string): string {
  const words = name.replace(/[_-]+/g, ' ').replace(/ secs$/, ' (seconds)');
  return capital(words.replace(CAPITALS, (word) => word.toUpperCase()));
}

export const labelOf = (name: string) => LABELS.get(name) ?? spelled(name);

const ROWS = new Map(Object.entries({ always: 'last step', classes: 'class', declares: 'param', selector: 'label' }));

/** What one row of a list is called. */
export const rowWord = (name: string) => ROWS.get(name) ?? name.replace(/s$/, '');

export const choiceWord = (choice: unknown) => (choice === true ? 'Yes' : choice === false ? 'No' : String(choice));

export const withArticle = (word: string) => `${/^[aeio]/i.test(word) ? 'an' : 'a'} ${word}`;

/** The kinds whose words in the API are not nouns. */
const NOUNS: Record<string, string> = { content: 'content pack', expected: 'expected machine', subnet6: 'IPv6 subnet' };

/** What people call one object of a kind, and several. */
export const nounOf = (one: string) => NOUNS[one] ?? one;
export const pluralOf = ({ one, plural }: { one: string; plural: string }) => (NOUNS[one] ? `${NOUNS[one]}s` : plural);
