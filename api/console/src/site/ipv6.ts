// IPv6 addresses and networks, as people type them.

/** An address as the API writes it. Nothing if the word is no IPv6 address. */
export function address6Of(word: string): string | undefined {
  const plain = word.replace(/^\[(.*)\]$/, '$1');
  if (!/^[0-9a-f:]+$/i.test(plain)) return undefined;
  try {
    return new URL(`https://[${plain}]`).hostname.slice(1, -1);
  } catch {
    return undefined;
  }
}

/** The 32 hex digits of an address that is written as by the API. */
function digitsOf(address: string): string {
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  const zeros = Array<string>(Math.max(0, 8 - head.length - tail.length)).fill('0');
  return [...head, ...zeros, ...tail].map((group) => group.padStart(4, '0')).join('');
}

/** The test for the addresses of a network such as `2001:db8::/64`. Nothing if the word is no such network. */
export function network6Of(word: string): ((address: string) => boolean) | undefined {
  const [, written = '', length] = /^(.*)\/(\d{1,3})$/.exec(word) ?? [];
  const first = address6Of(written);
  if (!first || Number(length) > 128) return undefined;
  const prefixOf = (address: string) => BigInt(`0x${digitsOf(address)}`) >> BigInt(128 - Number(length));
  const prefix = prefixOf(first);
  return (address) => address.includes(':') && prefixOf(address) === prefix;
}
