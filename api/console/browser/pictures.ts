// Takes a picture of every page: on an empty site, a normal one and a large one, in two widths and both themes.

import { HOME, PASSWORD, Tab, api, lab, withBrowser } from './lab';

const SUBNET = {
  kind: 'subnet',
  name: 'lab',
  cidr: '10.77.0.0/24',
  pools: ['10.77.0.100-10.77.0.133'],
  routers: ['10.77.0.1'],
};

const EVERYWHERE = {
  site: '/',
  machines: '/console/machines',
  boots: '/console/boots',
  jobs: '/console/jobs',
  addresses: '/console/addresses',
  content: '/console/content',
};

const NORMAL = {
  ...EVERYWHERE,
  addresses: '/console/addresses/lab?address=10.77.0.112',
  machine: '/console/machines/r2-m09',
  files: '/console/machines/r2-m03?tab=files',
  params: '/console/machines/r2-m03?tab=params',
  history: '/console/machines/r2-m03?tab=history',
  edit: '/console/machines/r2-m03?tab=edit',
  agent: '/console/machines/r2-m03?tab=jobs',
  install: '/console/install?machine=r3-m07&bootenv=debian-13',
  template: '/console/objects/templates/lab-install%2Fanswers',
  objects: '/console/objects/params',
  audit: '/console/audit',
  access: '/console/access',
  roles: '/console/access?tab=roles',
  tokens: '/console/access?tab=tokens',
  upgrade: '/console/upgrade?to=1.0.0',
};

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

function machine(number: number) {
  const [rack, slot] = [100 + Math.floor(number / 40), (number % 40) + 1];
  const mac = `52:54:00:01:${(number + 0x10000).toString(16).slice(1).replace(/../, '$&:')}`;
  return {
    kind: 'machine',
    name: `r${rack}-m${String(slot).padStart(2, '0')}`,
    macs: [mac],
    labels: { rack: `r${rack}` },
  };
}

/** Prints how long a search and the frames of a fast scroll take. */
async function measure(tab: Tab) {
  await tab.page.setViewportSize({ width: 1440, height: 900 });
  await tab.go('/console/machines');
  const times = await tab.page.evaluate(async () => {
    const frame = () => new Promise<number>(requestAnimationFrame);
    const frames = [];
    for (let last = await frame(); frames.length < 200;) {
      scrollBy(0, 300);
      const now = await frame();
      frames.push(Math.round(now - last));
      last = now;
    }
    frames.sort((one, other) => one - other);
    const [search, begun] = [document.querySelector('input'), performance.now()];
    Object.assign(search ?? {}, { value: '52:54:00:01:27:0f' });
    search?.dispatchEvent(new Event('input', { bubbles: true }));
    await frame().then(frame);
    return { searchMs: Math.round(performance.now() - begun), medianFrameMs: frames[100], frame95Ms: frames[190] };
  });
  await tab.sees('r349-m40');
  for (const [path, text] of [
    ['/', 'Leader'],
    ['/console/machines', 'r1-m01'],
  ] as const) {
    await tab.page.goto(HOME + path);
    await tab.sees(text);
    console.log(path, 'is usable after', Math.round(await tab.page.evaluate(() => performance.now())), 'ms');
  }
  console.log(times);
}

await withBrowser(async (browser) => {
  const tab = await Tab.open(browser);
  await tab.page.goto(HOME);
  await tab.signIn('admin', PASSWORD);
  await tab.page.mouse.move(0, 0);
  await takePictures(tab, 'empty', EVERYWHERE);

  await api('POST', '/apply', [SUBNET]);
  await lab('installer');
  await lab('racks');
  await api('POST', '/apply/content', await api('GET', '/built-in/debian-13'));
  await api('PATCH', '/machines/r2-m03/labels', { owner: 'search' });
  // The installs that are under way report until the others are late.
  await tab.go('/console/boots');
  const late = tab.page.getByRole('button', { name: '2 late' });
  for (let round = 0; round < 30 && !(await late.isVisible()); round++) {
    await lab('go-on');
    await late.waitFor({ timeout: 5000 }).catch(() => {});
  }
  await late.waitFor();
  await api('PATCH', '/settings/cluster', { boot_stall_secs: 900 });
  await takePictures(tab, 'normal', NORMAL);

  const hall = { kind: 'subnet', name: 'hall', cidr: '10.80.0.0/16', pools: ['10.80.16.0-10.80.127.255'] };
  // On a busy host the nodes may elect a leader during this write.
  tab.expected = /status of 50[34]/;
  await api('POST', '/apply', [hall, ...Array.from({ length: 10_000 }, (_, at) => machine(at))]);
  await tab.go('/console/machines');
  await tab.sees('10,036 of 10,036');
  await takePictures(tab, 'large', EVERYWHERE);
  await measure(tab);
  await tab.close();
});
