<script lang="ts">
  import kinds from 'virtual:kinds';
  import Heading from '../../parts/Heading.svelte';
  import Tabs from '../../parts/Tabs.svelte';
  import { route } from '../../site/route.svelte';
  import ObjectList from '../ObjectList.svelte';
  import Systems from './Systems.svelte';

  const TABS = ['systems', 'templates', 'params', 'profiles'];
  const kind = $derived(kinds.find((it) => it.plural === route.query.tab && TABS.includes(it.plural)));
</script>

<Heading title="Content" />
<Tabs titles={{ systems: 'Operating systems' }} tabs={TABS} chosen={kind?.plural ?? 'systems'} />
{#if kind}{#key kind}<ObjectList {kind} />{/key}{:else}<Systems />{/if}
