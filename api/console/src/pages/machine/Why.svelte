<!-- What keeps a machine from booting, each cause with the way to remove it. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import type { Machine } from '../../site/machine';
  import type { Verb } from '../../site/permissions';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import type { Cause, Remedy } from '../../site/why';

  interface Props {
    machine: Machine;
    causes: Cause[];
    /** Opens the choice of what it boots, if that is allowed. */
    onboot?: () => void;
  }

  const { machine, causes, onboot }: Props = $props();
  const links = $derived<Partial<Record<Remedy, { title: string; href: string; verb: Verb; kind: string }>>>({
    subnet: { title: 'Add a subnet', href: to(['objects', 'subnets'], { new: 1 }), verb: 'write', kind: 'subnets' },
    addresses: { title: 'See the subnets', href: to(['addresses']), verb: 'read', kind: 'subnets' },
    subnets6: { title: 'See the IPv6 subnets', href: to(['objects', 'subnets6']), verb: 'read', kind: 'subnets6' },
    content: { title: 'See the install media', href: to(['content']), verb: 'read', kind: 'media' },
    bootenv: {
      title: 'See its bootenv',
      href: to(['objects', 'bootenvs', machine.bootenv]),
      verb: 'read',
      kind: 'bootenvs',
    },
    params: { title: 'See its params', href: route.with({ tab: 'params' }), verb: 'read', kind: 'machines' },
    files: { title: 'See its files', href: route.with({ tab: 'files' }), verb: 'render', kind: 'machines' },
  });
  const toSubnet = (name: string) =>
    ({ title: `See subnet ${name}`, href: to(['objects', 'subnets', name]), verb: 'read', kind: 'subnets' }) as const;
</script>

{#if causes.length}
  <section class="stack" aria-label="Why {machine.name} does not boot">
    {#each causes as { tone, title, text, remedy, subnet, request }, at (at)}
      {const link = $derived(remedy === 'addresses' && subnet ? toSubnet(subnet) : remedy && links[remedy])}
      <Notice {tone}>
        <strong>{title}.</strong>
        <Said text="{text}." />
        {#if link && session.may(link.verb, link.kind)}<a href={link.href}>{link.title}</a>{/if}
        {#if remedy === 'boot' && onboot}<button onclick={onboot}>Choose what it boots…</button>{/if}
        {#if request}
          <p class="muted" aria-live="off">
            <span class="mono">{request.mac}</span> asked {request.node}
            <Ago time={request.at} />.
          </p>
        {/if}
      </Notice>
    {/each}
  </section>
{/if}
