// Opens pages of the console in Chromium. Times are taken inside the browser, so they do not include its
// remote control.
import { execFileSync } from 'node:child_process';
import { chromium, type Browser, type Page } from 'playwright-core';

export interface PageVisit {
  readonly timeMs: number;
  readonly rows: number;
  /** The first error on the page, or an empty string. */
  readonly error: string;
}

/** Runs in the browser. A page is complete in the first frame in which no part of it is loading. */
const VISIT = `async (name) => {
  const frame = () => new Promise(requestAnimationFrame);
  const startMs = performance.now();
  location.hash = '#/' + name;
  while (!document.querySelector('nav [aria-current]') || document.querySelector('[aria-busy]')) await frame();
  await frame();
  const error = document.querySelector('[role=alert], .row-error')?.textContent ?? '';
  return { timeMs: performance.now() - startMs, rows: document.querySelectorAll('tbody tr').length, error };
}`;

export const launchBrowser = (): Promise<Browser> =>
  chromium.launch({
    executablePath: execFileSync('/bin/sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim(),
    args: ['--disable-gpu'],
    handleSIGINT: false,
  });

/** Returns the bytes that were transferred for the first page, with its headers and data. */
export async function loadConsole(tab: Page, address: string): Promise<number> {
  await tab.goto(`http://${address}/`);
  await tab.evaluate(`(${VISIT})('overview')`);
  return tab.evaluate(
    'performance.getEntries().reduce((sum, { transferSize = 0 }) => sum + transferSize, 0)',
  );
}

export const menuPages = (tab: Page): Promise<readonly string[]> =>
  tab.evaluate("[...document.querySelectorAll('nav[aria-label=Main] a')].map(({ hash }) => hash.slice(2))");

export async function visit(tab: Page, name: string): Promise<PageVisit> {
  await tab.evaluate("location.hash = '#/none'");
  await tab.getByRole('heading', { name: 'Not found' }).waitFor();
  return tab.evaluate(`(${VISIT})(${JSON.stringify(name)})`);
}
