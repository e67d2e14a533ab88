<script lang="ts">
  import Heading from '../../parts/Heading.svelte';
  import Tabs from '../../parts/Tabs.svelte';
  import { route } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import Roles from './Roles.svelte';
  import Tokens from './Tokens.svelte';
  import Users from './Users.svelte';

  const tabs = $derived(['users', ...(session.may('read', 'roles') ? ['roles'] : []), 'tokens']);
  const tab = $derived(tabs.find((it) => it === route.query.tab) ?? 'users');
</script>

<Heading title="Access" />
<Tabs {tabs} chosen={tab} />
{#if tab === 'users'}<Users />{:else if tab === 'roles'}<Roles />{:else}<Tokens />{/if}
