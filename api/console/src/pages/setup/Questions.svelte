<!-- The questions about one network, and the site file that a node makes of the answers. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { call, problemOf, type Refusal } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import { isWithin } from '../../edit/faults';
  import { download } from '../../parts/download';
  import Notice from '../../parts/Notice.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { answersOf, dangerOf, formOf, unknownBootenvOf } from './answers';
  import { FILE_NAME, applySiteFile } from './plan';

  const MODES = [
    { mode: 'proxy', title: 'Another DHCP server (proxy mode)', about: 'Muster only tells machines what to boot.' },
    { mode: 'full', title: 'Muster (full mode)', about: 'For a network that has no other DHCP server.' },
  ];

  const UNKNOWN_BOOTENVS = [
    { bootenv: 'local', title: 'Boot their own disk', about: 'For a network that also has PCs and other devices.' },
    {
      bootenv: 'hold',
      title: 'Wait until you add them',
      about: 'Any PC that tries a network boot first waits too, and does not start.',
    },
  ];

  const { network, siteKeys }: { network: Schema['NodeNetwork']; siteKeys: string[] } = $props();
  const form = $state(untrack(() => formOf(network.suggested)));
  let chosenBootenv = $state<string>();
  const unknown_bootenv = $derived(unknownBootenvOf(network, form.mode, chosenBootenv));
  const answers = $derived({ ...answersOf(form), unknown_bootenv });
  const danger = $derived(dangerOf(network, form.mode));
  let file = $state.raw<{ text: string; answers: Schema['SiteAnswers'] }>();
  let problem = $state.raw<Refusal['problem']>();
  // A file of earlier answers must not be applied.
  const text = $derived(file?.answers === answers ? file.text : undefined);
  const isWrong = (field: string) => isWithin(problem?.field ?? '', field);

  async function showFile(event: Event) {
    event.preventDefault();
    const body = answers;
    problem = undefined;
    try {
      file = { ...(await call<Schema['SiteFile']>({ method: 'POST', path: '/setup/site-file', body })), answers: body };
    } catch (error) {
      problem = problemOf(error);
    }
  }

  const review = (siteFile: string) => propose({ ...applySiteFile(siteFile), danger, after: () => route.go(to([])) });
</script>

{#snippet input(field: 'name' | 'pool' | 'router' | 'dns_servers', label: string)}
  <label class="field">
    <span>{label}</span>
    <input
      bind:value={form[field]}
      aria-invalid={isWrong(field)}
      autocomplete="off"
      autocapitalize="off"
      spellcheck="false"
    />
  </label>
{/snippet}

<form class="sections" onsubmit={showFile}>
  <section class="stack">
    <h2 id="mode">Who gives out the addresses?</h2>
    <div class="stack" role="radiogroup" aria-labelledby="mode">
      {#each MODES as { mode, title, about } (mode)}
        <label class="choice">
          <input type="radio" name="mode" value={mode} bind:group={form.mode} />
          <span><strong>{title}</strong><br /><span class="muted">{about}</span></span>
        </label>
      {/each}
    </div>
    {#if danger}
      <Notice tone="failed" text={danger} />
      <label class="choice"><input type="checkbox" required /> I understand the risk, and want full mode</label>
    {:else if form.mode === 'proxy' && !network.dhcp_servers.length}
      <Notice tone="late" text="No DHCP server was found. In proxy mode, machines cannot boot without one." />
    {/if}
    {@render input('name', 'Name of the subnet')}
    {#if form.mode === 'full'}
      {@render input('pool', 'Address pool (first-last)')}
      {@render input('router', 'Router')}
      {@render input('dns_servers', 'DNS servers')}
    {/if}
  </section>
  {#if unknown_bootenv}
    <section class="stack">
      <h2 id="unknown">What should unknown machines do when they boot from the network?</h2>
      <div class="stack" role="radiogroup" aria-labelledby="unknown">
        {#each UNKNOWN_BOOTENVS as { bootenv, title, about } (bootenv)}
          <label class="choice">
            <input
              type="radio"
              name="unknown"
              checked={bootenv === unknown_bootenv}
              onchange={() => (chosenBootenv = bootenv)}
            />
            <span><strong>{title}</strong><br /><span class="muted">{about}</span></span>
          </label>
        {/each}
      </div>
      <p class="muted">Either way, the page Discovered lists their MACs.</p>
    </section>
  {/if}
  <section class="stack">
    <h2>Installed machines</h2>
    {#if siteKeys.length}
      <p id="keys">The site has these SSH keys, and keeps them:</p>
      <ul class="list mono" aria-labelledby="keys">
        {#each siteKeys as key, at (at)}<li>{key}</li>{/each}
      </ul>
    {/if}
    <label class="field">
      <span>{siteKeys.length ? 'More SSH public keys' : 'SSH public keys'}</span>
      <span class="muted">
        One on each line, as in <code>~/.ssh/id_ed25519.pub</code>.
        {siteKeys.length ? 'They apply to the machines of all networks.' : 'An install needs a key or a password.'}
      </span>
      <textarea rows="3" bind:value={form.ssh_keys} aria-invalid={isWrong('ssh_keys')} spellcheck="false"></textarea>
    </label>
    {#if problem}<Notice tone="failed" text={problem.detail} />{/if}
    <p><button class={{ primary: !text }}>Show the site file</button></p>
  </section>
</form>

{#if text}
  <section class="stack" aria-labelledby="file" {@attach (section) => section.scrollIntoView({ block: 'nearest' })}>
    <h2 id="file">Your site file</h2>
    <p class="muted">Nothing has changed yet. Download the file to edit it later, or to keep it in version control.</p>
    <pre>{text}</pre>
    <div class="row">
      <button class="primary" disabled={!session.isWritable} onclick={() => review(text)}>Apply…</button>
      <button onclick={() => download(FILE_NAME, text, 'application/yaml')}>Download {FILE_NAME}</button>
    </div>
  </section>
{/if}

<style>
  li {
    overflow-wrap: anywhere;
  }
  [aria-invalid='true'] {
    border-color: var(--failed);
  }
</style>
