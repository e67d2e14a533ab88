<!-- The serial console of a machine: what is recorded, and the live screen after a click. -->
<script lang="ts">
  import { call, path, pause, problemOf, read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Lacking from '../../parts/Lacking.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { session } from '../../site/session.svelte';
  import LogText from '../jobs/LogText.svelte';
  import SerialScreen from './SerialScreen.svelte';
  import { keysOf } from './terminal-keys';

  /** So many characters fit into a request in any script. */
  const KEYS_MAX = 1000;
  /** Later keys could do harm. */
  const TYPE_MS = 3000;
  const RETRY_MS = 1000;
  const { uuid, name }: { uuid: string; name: string } = $props();
  const may = $derived(session.may('console', 'machines', { name }));
  const client = crypto.randomUUID();
  let view = $state.raw<Schema['SerialConsole']>();
  let isLive = $state(false);
  let failure = $state('');
  let refusal = $state('');
  const problem = $derived(failure || view?.problem || refusal);
  let waiting: string[] = [];
  let sequence = 0;
  let isSending = false;

  async function watch(machine: string, connect: boolean, signal: AbortSignal) {
    let version: number | undefined;
    do {
      try {
        const next = await read('/machines/{key}/console', {
          $: machine,
          connect,
          log: !connect,
          known_version: version,
        });
        if (signal.aborted) return;
        view = next;
        version = next.version;
        failure = '';
      } catch (error) {
        if (signal.aborted) return;
        const { detail, status = 503 } = problemOf(error);
        failure = detail;
        if (status < 500) {
          view = undefined;
          return;
        }
        await pause(RETRY_MS);
      }
    } while (connect && !signal.aborted);
  }

  $effect(() => {
    const [machine, connect, stop] = [uuid, isLive, new AbortController()];
    if (may) queueMicrotask(() => void watch(machine, connect, stop.signal));
    else view = undefined;
    return () => stop.abort();
  });

  async function send(keys: string, takeOver = false) {
    sequence += 1;
    const body = { client, sequence, keys, take_over: takeOver };
    try {
      await call({ method: 'POST', path: path`/machines/${uuid}/console`, body, signal: AbortSignal.timeout(TYPE_MS) });
      refusal = '';
    } catch (error) {
      refusal = problemOf(error).detail;
      waiting = [];
    }
  }

  /** One request at a time keeps the keys in order. */
  async function press(event: Event, keys: string | undefined) {
    if (!keys) return;
    event.preventDefault();
    event.stopPropagation();
    waiting = waiting.concat(Array.from(keys));
    if (isSending) return;
    isSending = true;
    while (waiting.length) await send(waiting.splice(0, KEYS_MAX).join(''));
    isSending = false;
  }
</script>

<Lacking verb="console" kind="machines" thing={{ name }} />
{#if may}<p class="row">
    <button onclick={() => (isLive = !isLive)}>{isLive ? 'Disconnect' : 'Connect'}</button>
    {#if isLive}
      {#if view?.problem || refusal}<button onclick={() => send('', true)}>Take over</button>{/if}
      <span class="muted" role="status">
        {view?.connected ? 'Click the screen to type. Shift+Tab leaves it.' : 'Connecting…'}
        {#if view?.writer}{view.writer} is typing.{/if}
      </span>
    {/if}
  </p>{/if}
{#if problem}<Notice tone="late" text={problem} />{/if}
{#if view?.screen.length && isLive}
  <div
    role="textbox"
    aria-label="Serial console"
    aria-multiline="true"
    tabindex="0"
    onkeydown={(event) => press(event, keysOf(event))}
    onpaste={(event) => press(event, event.clipboardData?.getData('text').replace(/\r?\n/g, '\r'))}
  >
    <SerialScreen rows={view.screen} />
  </div>
{:else if view?.screen.length}
  <SerialScreen rows={view.screen} />
  {#if view.log}
    <h2>Log</h2>
    <LogText text={view.log} fileName="{name}-console.log" />
  {/if}
{:else if view && !isLive}
  <p class="muted">Nothing is recorded. The setting <code>record_consoles</code> records installs.</p>
{/if}
