<!-- The pool of a machine, who holds it and since when, or how its release stands. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import { holderOf, lookOf, type Pooled } from '../../site/claims';
  import { to } from '../../site/route.svelte';

  const { claim }: { claim: Pooled } = $props();
  const { tone, word } = $derived(lookOf(claim));
  const holder = $derived(holderOf(claim));
</script>

<Notice {tone}>
  <strong>{word}{holder ? ` ${claim.preparing ? 'for' : 'by'} ${holder}` : ''}</strong>
  in pool <a href={to(['pools'], { q: claim.pool })}>{claim.pool}</a>, since <Ago time={claim.since} />.
  {#if claim.user}{holder ? 'Its user is' : 'Its last user was'} {claim.user}.{/if}
  {#if claim.expires_at}The claim is due to expire <Ago time={claim.expires_at} />.{/if}
  {#if claim.why}<Said text={claim.why.replace(/\w$/, '$&.')} />{/if}
  {#if claim.restored}This is from before a restore. Check who uses the machine before you release it.{/if}
  {#if claim.job && (claim.preparing || claim.phase === 'release_failed')}
    <a href={to(['jobs', String(claim.job)])}>Open the job of the {claim.preparing ? 'claim workflow' : 'release'}</a>
  {/if}
</Notice>
