// An administrator repairs a cluster after a restore, while a colleague works on it too.

import { PASSWORD, Tab, withBrowser } from './lab.ts';
import { OUTAGE } from './nodes.ts';
import { REPAIRS } from './reviews/cluster.ts';
import { checkAll } from './reviews/held.ts';

await withBrowser(async (browser) => {
  const tab = await Tab.signedIn(browser, 'admin', PASSWORD);
  // The node that joins.
  tab.visits = /^https:\/\/10\.77\.0\.14:8092\//;
  await checkAll(tab, REPAIRS, OUTAGE);
  await tab.close();
});
