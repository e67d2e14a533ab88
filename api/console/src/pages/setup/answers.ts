// The questions of `muster init`, as the texts of a form.

import type { Schema } from '../../api/types';

type Answers = Schema['SiteAnswers'];

export const formOf = (suggested: Answers) => ({
  ...suggested,
  pool: suggested.pool ?? '',
  router: suggested.router ?? '',
  dns_servers: suggested.dns_servers?.join(', ') ?? '',
  ssh_keys: suggested.ssh_keys?.join('\n') ?? '',
});

/** In proxy mode the form hides the fields about addresses, so a mistake in them must not count. */
export function answersOf(form: ReturnType<typeof formOf>): Answers {
  const { mode } = form;
  const lines = form.ssh_keys.split('\n').map((line) => line.trim());
  const ssh_keys = lines.filter((line) => line && !line.startsWith('#'));
  const common = { name: form.name.trim(), cidr: form.cidr.trim(), mode, ssh_keys };
  if (mode === 'proxy') return { ...common, dns_servers: [] };
  return {
    ...common,
    pool: form.pool.replace(/\s/g, '') || undefined,
    router: form.router.trim() || undefined,
    dns_servers: form.dns_servers.match(/[^\s,;]+/g) ?? [],
  };
}

/** What can go wrong for the whole network if Muster gives out addresses on it. */
export function dangerOf(
  { dhcp_servers, probe_error }: Schema['NodeNetwork'],
  mode: Answers['mode'],
): string | undefined {
  if (mode === 'proxy') return undefined;
  const harm = 'A second DHCP server can give any device on it a wrong address, and cut it off.';
  if (dhcp_servers.length)
    return `This network already has a DHCP server: ${dhcp_servers.join(', ')}. ${harm} Use proxy mode, or turn that server off first.`;
  return probe_error ? `Muster could not check whether this network has a DHCP server. ${harm}` : undefined;
}

/** What unknown machines boot, unless the site has chosen already. Beside a router, they are mostly other people's PCs. */
export function unknownBootenvOf(network: Schema['NodeNetwork'], mode: Answers['mode'], chosen?: string) {
  if (!network.asks_about_unknown) return undefined;
  return chosen ?? (mode === 'proxy' ? 'local' : 'hold');
}
