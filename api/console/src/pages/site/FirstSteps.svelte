<!-- Leads an empty site from the first subnet to the first install. -->
<script lang="ts">
  import { readSubnets6 } from '../../api/permitted';
  import { read } from '../../api/request';
  import Command from '../../parts/Command.svelte';
  import Status from '../../parts/Status.svelte';
  import { live } from '../../site/live.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { command } from '../../site/words';

  const subnets = query(() => () => read('/subnets', { limit: 1 }), { on: ['subnet'] });
  const subnets6 = query(() => readSubnets6, { on: ['subnet6'] });
  const bootenvs = query(() => () => read('/bootenvs'), { on: ['bootenv', 'medium', 'content'] });
  const machine = $derived(live.machines?.[0]?.name);
  const os = $derived(bootenvs.value?.items.find((bootenv) => bootenv.installs && bootenv.available)?.name);
  const steps = $derived([
    {
      title: 'Set up the network',
      text: 'Muster looks for DHCP servers, asks a few questions, and writes a site file.',
      button: 'Set up the site',
      link: to(['setup']),
      commandLine: 'muster init',
      isDone: subnets.value?.items.length || subnets6.value?.length,
    },
    {
      title: 'Add an OS',
      text: 'Download its installer with a command, or upload its ISO.',
      button: 'Add an OS',
      link: to(['content']),
      commandLine: 'muster media add image --root',
      isDone: os,
    },
    {
      title: 'Register a machine',
      text: 'Its name, and the MAC of the NIC that it boots from.',
      button: 'Add a machine',
      link: to(['objects', 'machines'], { new: 1 }),
      commandLine: 'muster machines add NAME --mac MAC',
      isDone: machine,
    },
    {
      title: 'Install the machine',
      text: 'Request the install, then boot the machine from the network (PXE).',
      button: 'Install',
      link: to(['install'], { machine }),
      commandLine: command('machines', 'install', machine ?? 'NAME', '--bootenv', os ?? 'OS'),
      isDone: false,
    },
  ]);
  const next = $derived(steps.findIndex((step) => !step.isDone));
</script>

<section class="stack narrow">
  <h2>From here to the first install</h2>
  <ol class="list to-do">
    {#each steps as { title, text, button, link, commandLine, isDone }, at (title)}
      <li>
        <Status tone={isDone ? 'good' : 'unknown'}><span class="unseen">{isDone ? 'Done' : 'To do'}</span></Status>
        <div class="grow">
          <p><strong>{title}</strong></p>
          <p class="muted">{text}</p>
          {#if at === next}<Command text={commandLine} />{/if}
        </div>
        {#if !isDone && (at < 3 || next === 3)}<a class={['button', { primary: at === next }]} href={link}>
            {button}
          </a>{/if}
      </li>
    {/each}
  </ol>
</section>
