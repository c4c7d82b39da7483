// Writes the pictures of docs/guides/console.md. Let `make demo NAME=console` run for some minutes first.
//
//   node tools/build/console-screenshots.js URL [BROWSER [NAME...]]
//   pngquant --nofs --strip --force --ext .png docs/images/console-*.png
import { chromium } from 'playwright-core';

/** The address and the height in pixels, by file name. */
const VIEWS = {
  overview: ['overview', 1_000],
  queues: ['queues', 620],
  queue: ['queue?name=payouts&state=completed', 1_000],
  job: ['job?name=payouts&id=payout-24', 1_060],
  groups: ['groups', 620],
  group: ['group?name=analytics', 720],
  topics: ['topics', 720],
  topic: ['topic?name=orders', 760],
  find: ['find?q=order-1080', 620],
  record: ['record?topic=orders&partition=0&offset=3', 1_000],
  bindings: ['bindings', 620],
  schedules: ['schedules', 620],
  transactions: ['transactions', 620],
  clients: ['clients', 620],
  access: ['access', 620],
  namespaces: ['namespaces', 620],
  namespace: ['namespace?name=marketing', 720],
};

const CLONE = new URL('../..', import.meta.url).pathname;

const [url, executablePath = '/usr/bin/chromium', ...names] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath, args: ['--disable-lcd-text'] });
for (const [name, [address, height]] of Object.entries(VIEWS)) {
  if (names.length > 0 && !names.includes(name)) continue;
  const page = await browser.newPage({
    viewport: { width: 1_280, height },
    colorScheme: name === 'topic' ? 'dark' : 'light',
  });
  // Stack traces have the path of the clone.
  await page.route(/\/api\/job\?/, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, body: (await response.text()).replaceAll(CLONE, '/app/') });
  });
  await page.goto(`${url}#/${address}`, { waitUntil: 'networkidle' });
  // On a busy machine, the network is also idle before the page has started.
  await page.locator('h1').waitFor();
  if (name === 'job') await page.getByRole('button', { name: 'Resume' }).waitFor();
  await page.locator('[aria-busy]').first().waitFor({ state: 'detached' });
  await page.screenshot({ path: `docs/images/console-${name}.png` });
  await page.close();
}
await browser.close();
