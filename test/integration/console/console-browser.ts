// Chromium with one tab, which reaches a console through a proxy with a path prefix.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, request as forward, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { expect } from 'chai';
import { chromium, type Browser, type Locator, type Page } from 'playwright-core';

const PREFIX = '/tools/tidemark';

/** Undefined if no browser is installed. */
export const BROWSER = ['chromium', 'chromium-browser', 'google-chrome']
  .flatMap((name) => (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, name)))
  .find((path) => existsSync(path));

/** Like common proxies, it decodes the path, and passes no WebSocket on. */
async function startProxy(target: string): Promise<Server> {
  const proxy = createServer((request, response) => {
    const { pathname, search } = new URL(request.url!, 'http://proxy');
    if (!pathname.startsWith(`${PREFIX}/`)) {
      response.writeHead(404).end();
      return;
    }
    const url = `http://${target}${decodeURIComponent(pathname.slice(PREFIX.length))}${search}`;
    const upstream = forward(url, { method: request.method, headers: request.headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
    );
    request.pipe(upstream).on('error', () => response.destroy());
    response.on('close', () => response.writableFinished || upstream.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy;
}

export class ConsoleBrowser {
  readonly page: Page;
  /** Ends with a slash. */
  readonly url: string;
  /**
   * Uncaught errors, violations of the content security policy, server errors, and requests outside of the
   * prefix.
   */
  readonly problems: string[] = [];
  readonly #browser: Browser;
  readonly #proxy: Server;

  private constructor(browser: Browser, page: Page, proxy: Server) {
    this.#browser = browser;
    this.#proxy = proxy;
    this.page = page;
    this.url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}${PREFIX}/`;
    const report = (isProblem: boolean, text: string): void => {
      if (isProblem) this.problems.push(text);
    };
    page.on('pageerror', (error) => report(true, error.stack ?? error.message));
    page.on('console', (message) =>
      report(message.text().includes('Content Security Policy'), message.text()),
    );
    page.on('request', (request) =>
      report(!request.url().startsWith(this.url), `a request to ${request.url()}`),
    );
    page.on('response', (response) => report(response.status() === 500, `status 500 from ${response.url()}`));
  }

  /** `address`: `host:port` of a CONSOLE listener. */
  static async start(address: string): Promise<ConsoleBrowser> {
    const browser = await chromium.launch({ executablePath: BROWSER!, args: ['--disable-gpu'] });
    const page = await browser.newPage({ viewport: { width: 1360, height: 860 }, timezoneId: 'UTC' });
    return new ConsoleBrowser(browser, page, await startProxy(address));
  }

  get dialog(): Locator {
    return this.page.getByRole('dialog');
  }

  /** Resolves when the page has its data. */
  async open(page: string, parameters: Record<string, string> = {}): Promise<void> {
    // Another page comes first, so that no state of the previous visit is left.
    await this.page.goto(`${this.url}#/none`);
    await this.page.locator('h1', { hasText: /^(Not found|Tidemark)$/ }).waitFor();
    await this.page.goto(`${this.url}#/${page}?${new URLSearchParams(parameters).toString()}`);
    await this.page.locator('h1', { hasNotText: /^Not found$/ }).waitFor();
    await this.page.locator('[aria-busy]').first().waitFor({ state: 'detached' });
  }

  row(text: string | RegExp): Locator {
    return this.page.getByRole('row').filter({ hasText: text }).first();
  }

  see(text: string | RegExp, within: Locator | Page = this.page): Promise<void> {
    return within.getByText(text).first().waitFor();
  }

  /** Clicks a button or link. */
  click(name: string, within: Locator | Page = this.page): Promise<void> {
    return within
      .getByRole('button', { name, exact: true })
      .or(within.getByRole('link', { name, exact: true }))
      .first()
      .click();
  }

  /** Submits the open dialog and waits for its success. Returns its command. */
  async submit(name: string): Promise<string> {
    const command = await this.dialog.locator('.command code').last().innerText();
    await this.click(name, this.dialog);
    await this.page.locator('dialog:not(:has([role=alert]))').waitFor({ state: 'detached' });
    expect(await this.dialog.getByRole('alert').allInnerTexts()).to.deep.equal([]);
    return command;
  }

  /** Fails if axe-core finds a serious violation. With SCREENSHOTS=FOLDER, it also saves the view. */
  async audit(name: string): Promise<void> {
    const folder = process.env['SCREENSHOTS'];
    if (folder !== undefined) {
      // The confirmations of earlier actions would cover the page.
      await this.page.evaluate("document.querySelector('.toasts')?.replaceChildren()");
      await this.page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
    }
    if (await this.page.evaluate('!window.axe')) await this.page.evaluate(axe.source);
    const violations = await this.page.evaluate<axe.Result[]>(
      "axe.run({ resultTypes: ['violations'], preload: false }).then((each) => each.violations)",
    );
    const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
    expect(
      serious.map(({ id, nodes }) => `${id}: ${nodes[0]!.html} ${nodes[0]!.failureSummary}`),
      name,
    ).to.deep.equal([]);
  }

  async close(): Promise<void> {
    await this.#browser.close();
    this.#proxy.close().closeAllConnections();
  }
}
