// Writes the pictures of docs/guides/console.md. Let `make demo NAME=console` run for some minutes first.
//
//   node tools/build/console-screenshots.js URL [BROWSER [NAME...]]
import { chromium } from 'playwright-core';

/** The address and the height in pixels, by file name. */
const VIEWS = {
  overview: ['overview', 1_000],
  queues: ['queues', 620],
  queue: ['queue?name=payouts', 880],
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

const [url, executablePath = '/usr/bin/chromium', ...names] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath, args: ['--disable-lcd-text'] });
for (const [name, [address, height]] of Object.entries(VIEWS)) {
  if (names.length > 0 && !names.includes(name)) continue;
  const page = await browser.newPage({
    viewport: { width: 1_280, height },
    colorScheme: name === 'topic' ? 'dark' : 'light',
  });
  await page.goto(`${url}#/${address}`, { waitUntil: 'networkidle' });
  await page.screenshot({ path: `docs/images/console-${name}.png` });
  await page.close();
}
await browser.close();
