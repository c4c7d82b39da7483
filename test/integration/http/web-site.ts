// Chromium, and a web server with an empty page. Every name below `example` resolves to this machine.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Context } from 'mocha';
import { chromium, type Browser, type Page } from 'playwright-core';
import { needs } from '../../requirements.ts';
import { BROWSER } from '../console/console-browser.ts';

export class WebSite {
  readonly #server: Server = createServer((_, response) =>
    response.setHeader('content-type', 'text/html').end('<!doctype html><title>Shop</title><body>'),
  );
  #browser: Browser | undefined;

  /** Skips the tests without a browser. Call `close` also if it rejects. */
  async start(context: Context): Promise<void> {
    needs(context, 'chromium', BROWSER !== undefined);
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    const args = ['--disable-gpu', '--no-proxy-server', '--host-resolver-rules=MAP *.example 127.0.0.1'];
    this.#browser = await chromium.launch({ executablePath: BROWSER!, args, timeout: 0 });
  }

  /** Returns the origin that the site has under this name. */
  origin(hostname: string): string {
    return `http://${hostname}:${(this.#server.address() as AddressInfo).port}`;
  }

  async open(url: string): Promise<Page> {
    const page = await this.#browser!.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(0);
    await page.goto(url);
    return page;
  }

  async close(): Promise<void> {
    await this.#browser?.close();
    this.#server.close().closeAllConnections();
  }
}
