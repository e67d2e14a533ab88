<!-- Leads an empty site from the first subnet to the first install. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Status from '../../parts/Status.svelte';
  import { live } from '../../site/live.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';

  const subnets = query(() => () => read('/subnets', { limit: 1 }), { on: ['subnet'] });
  const bootenvs = query(() => () => read('/bootenvs'), { on: ['bootenv', 'medium', 'content'] });
  const steps = $derived([
    [
      'Describe a network',
      'Its addresses, and a pool for DHCP.',
      'Add a subnet',
      to(['objects', 'subnets'], { new: 1 }),
      subnets.value?.items.length,
    ],
    [
      'Register a machine',
      'Its name, and the MAC of the card that it boots from.',
      'Add a machine',
      to(['objects', 'machines'], { new: 1 }),
      live.machines?.length,
    ],
    [
      'Add an OS',
      'Upload its ISO, or fetch it with a command.',
      'Add an OS',
      to(['content']),
      bootenvs.value?.items.some((it) => it.installs && it.available),
    ],
    [
      'Install the machine',
      'Give it your SSH key, and switch it on.',
      'Install',
      to(['install'], { machine: live.machines?.[0]?.name }),
      false,
    ],
  ] as const);
  const next = $derived(steps.findIndex((it) => !it[4]));
</script>

<section class="stack narrow">
  <h2>From here to the first install</h2>
  <ol class="list to-do">
    {#each steps as [title, text, button, link, isDone], at (title)}
      <li>
        <Status tone={isDone ? 'good' : 'unknown'}><span class="unseen">{isDone ? 'Done' : 'To do'}</span></Status>
        <div class="grow">
          <p><strong>{title}</strong></p>
          <p class="muted">{text}</p>
        </div>
        {#if !isDone && (at < 3 || next === 3)}<a class="button" class:primary={at === next} href={link}>{button}</a
          >{/if}
      </li>
    {/each}
  </ol>
</section>
