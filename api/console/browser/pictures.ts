// Takes a picture of every page: on an empty site, a normal one and a large one, in two widths and both themes.
// With `CONSOLE_PICTURES=FOLDER` it takes whole pages of one site with 200 machines instead, wide and on a phone.

import { HOME, PASSWORD, Tab, withBrowser } from './lab.ts';
import { measure } from './measure.ts';
import { addHall, addRacks, growTo200 } from './sites.ts';

/** The window grows with a page, up to this height. */
const HEIGHT_MAX = 2400;

const EVERYWHERE = {
  site: '/',
  machines: '/console/machines',
  boots: '/console/boots',
  jobs: '/console/jobs',
  addresses: '/console/addresses',
  leases: '/console/leases',
  content: '/console/content',
};

const NORMAL = {
  ...EVERYWHERE,
  addresses: '/console/addresses/lab?address=10.77.0.112',
  machines: '/console/machines?group=labels.rack',
  discovered: '/console/discovered',
  faulty: '/console/machines/r1-m03',
  boot: '/console/machines/r2-m09?tab=boot',
  machine: '/console/machines/r2-m09',
  files: '/console/machines/r2-m03?tab=files',
  params: '/console/machines/r2-m03?tab=params',
  history: '/console/machines/r2-m03?tab=history',
  edit: '/console/machines/r2-m03?tab=edit',
  agent: '/console/machines/r2-m03?tab=jobs',
  install: '/console/install?machine=r3-m07&bootenv=debian-13',
  template: '/console/objects/templates/lab-install%2Fanswers?machine=r2-m03',
  objects: '/console/objects/params',
  audit: '/console/audit',
  access: '/console/access',
  roles: '/console/access?tab=roles',
  tokens: '/console/access?tab=tokens',
  upgrade: '/console/upgrade?to=1.0.0',
};

/** The pages that only the site with 200 machines fills. */
const OTHERS = {
  sorted: '/console/machines?q=frankfurt&sort=-mac',
  rack: '/console/machines?q=rack%3Dr1',
  hardware: '/console/machines/found-1?tab=hardware',
  network: '/console/machines/found-1?tab=network',
  storage: '/console/machines/found-1?tab=storage',
  import: '/console/import',
  job: '/console/jobs/1',
  log: '/console/jobs/1?of=found-1&step=1',
  names: '/console/names',
  kinds: '/console/objects',
  subnets: '/console/objects/subnets',
  subnet: '/console/objects/subnets/lab',
  tasks: '/console/objects/tasks',
  'new-machine': '/console/objects/machines?new=1',
  settings: '/console/objects/settings/cluster',
  'new-subnet': '/console/objects/subnets?new=1',
  'long-name': '/console/machines/frankfurt-hall-2-compute-node-001',
  'failed-job': '/console/machines/found-1',
};

/** The page of each dialog, and the buttons that open it. */
const DIALOGS = {
  controller: [NORMAL.machine, 'Add BMC…'],
  rename: [NORMAL.machine, 'Actions', 'Rename…'],
  rescue: [OTHERS['long-name'], 'Actions', 'Boot rescue…'],
  accept: [NORMAL.discovered, 'Accept…'],
  'run-any': [NORMAL.jobs, 'Run…'],
  drain: [NORMAL.site, 'Drain…'],
  copy: [NORMAL.template, 'Copy…'],
  user: [NORMAL.access, 'Add a user…'],
  token: [NORMAL.tokens, 'Create a token…'],
} as const;

/** The dialogs for the chosen machines. */
const ACTIONS = { columns: 'Columns…', run: 'Run…', profile: 'Profile…', review: 'Delete…' };

async function takeWidths(tab: Tab, folder: string, name: string) {
  for (const width of [1440, 390]) {
    await tab.page.setViewportSize({ width, height: 900 });
    await tab.isAccessible();
    const needed = await tab.page.evaluate(() => (document.querySelector('dialog') ? 0 : document.body.scrollHeight));
    await tab.page.setViewportSize({ width, height: Math.min(Math.max(needed, 900), HEIGHT_MAX) });
    await tab.page.screenshot({ path: `${folder}/${name}-${width}.png` });
  }
}

async function takeDialog(tab: Tab, folder: string, name: string, ...buttons: string[]) {
  for (const button of buttons) await tab.press(button);
  await takeWidths(tab, folder, name);
  await tab.press('Close');
}

async function takeWholePages(tab: Tab, folder: string) {
  for (const [name, path] of Object.entries({ ...NORMAL, ...OTHERS })) {
    await tab.go(path);
    await takeWidths(tab, folder, name);
  }
  await tab.go('/console/machines?q=frankfurt');
  await tab.page.getByLabel(/^Choose all/).check();
  await takeWidths(tab, folder, 'chosen');
  for (const [name, button] of Object.entries(ACTIONS)) await takeDialog(tab, folder, name, button);
  await tab.press('Search everything');
  await tab.page.getByLabel('What to find').fill('r2');
  await takeWidths(tab, folder, 'search');
  await tab.press('Close');
  for (const [name, [path, ...buttons]] of Object.entries(DIALOGS)) {
    await tab.go(path);
    await takeDialog(tab, folder, name, ...buttons);
  }
}

async function takePictures(tab: Tab, site: string, pages: Record<string, string>) {
  for (const [name, path] of Object.entries(pages)) {
    await tab.go(path);
    for (const [width, colorScheme] of [
      [1440, 'light'],
      [1440, 'dark'],
      [390, 'dark'],
      [390, 'light'],
    ] as const) {
      await tab.page.setViewportSize({ width, height: 900 });
      await tab.page.emulateMedia({ colorScheme });
      // Each width and each theme is checked once.
      if (site === 'normal' && (width === 390) === (colorScheme === 'light')) await tab.isAccessible();
      await tab.settled();
      await tab.page.screenshot({ path: `pictures/${site}-${width}-${colorScheme}-${name}.png` });
    }
  }
}

await withBrowser(async (browser) => {
  const tab = await Tab.open(browser);
  await tab.page.goto(HOME);
  await tab.signIn('admin', PASSWORD);
  await tab.page.mouse.move(0, 0);
  const folder = process.env.CONSOLE_PICTURES;
  if (folder) {
    await addRacks(tab);
    await growTo200();
    await takeWholePages(tab, folder);
  } else {
    await takePictures(tab, 'empty', { ...EVERYWHERE, setup: '/console/setup' });
    await addRacks(tab);
    await takePictures(tab, 'normal', NORMAL);
    await addHall(tab);
    await takePictures(tab, 'large', EVERYWHERE);
    await measure(tab);
  }
  await tab.close();
});
