// Builds the documentation site for a path, as on GitHub Pages, and uses it in Chromium.
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { chromium, type Browser, type Page } from 'playwright-core';
import { needs } from '../../requirements.ts';
import { BROWSER } from '../console/console-browser.ts';
import { ROOT } from './installed-project.ts';

const BASE = '/some/path/';
const REPOSITORY = {
  GITHUB_SERVER_URL: 'https://git.example',
  GITHUB_REPOSITORY: 'owner/name',
  GITHUB_SHA: 'abc',
};
const SOURCES = 'https://git.example/owner/name/blob/abc/';
const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css',
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.svg': 'image/svg+xml',
};

/** Runs in the browser, whose types this project does not have. Only HTML has links and anchors. */
const READ_PAGE = `async (url) => {
  const response = await fetch(url);
  const isHtml = response.headers.get('content-type') === 'text/html';
  const page = new DOMParser().parseFromString(isHtml ? await response.text() : '', 'text/html');
  const values = (selector, name) =>
    [...page.querySelectorAll(selector + '[' + name + ']')].map((element) => element.getAttribute(name));
  return {
    exists: response.ok,
    anchors: values('', 'id'),
    links: [...new Set(values('a', 'href'))],
    files: [...values('link', 'href'), ...values('', 'src')],
  };
}`;

interface Content {
  readonly exists: boolean;
  readonly anchors: readonly string[];
  readonly links: readonly string[];
  readonly files: readonly string[];
}

function serve(folder: string): Server {
  return createServer((request, response) => {
    const path = decodeURIComponent(request.url!.split('?')[0]!).replace(/\/$/, '/index.html');
    if (!path.startsWith(BASE)) return void response.writeHead(404).end();
    readFile(join(folder, path.slice(BASE.length))).then(
      (body) => response.setHeader('content-type', TYPES[extname(path)] ?? 'text/plain').end(body),
      () => response.writeHead(404).end(),
    );
  }).listen(0, '127.0.0.1');
}

describe('the documentation site @extended', () => {
  let folder: string | undefined;
  let server: Server | undefined;
  let browser: Browser | undefined;
  let site: string;
  let page: Page;
  let problems: string[];

  before(async function () {
    needs(this, 'chromium', BROWSER !== undefined);
    const isInstalled = existsSync(join(ROOT, 'tools/site/node_modules/.complete'));
    needs(this, 'docs-tools', isInstalled && spawnSync('go', ['version']).status === 0);
    folder = await mkdtemp(join(tmpdir(), 'tidemark-site-'));
    await promisify(execFile)(process.execPath, ['tools/site/build.js', '--base', BASE, '--out', folder], {
      cwd: ROOT,
      env: { ...process.env, ...REPOSITORY },
    });
    server = serve(folder);
    await once(server, 'listening');
    site = `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE}`;
    const args = ['--disable-gpu', '--no-proxy-server'];
    browser = await chromium.launch({ executablePath: BROWSER!, args, timeout: 0 });
  });
  after(async () => {
    await browser?.close();
    server?.close().closeAllConnections();
    if (folder !== undefined) await rm(folder, { recursive: true });
  });

  beforeEach(async () => {
    problems = [];
    page = await browser!.newPage({ viewport: { width: 1400, height: 900 } });
    page.setDefaultTimeout(0);
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('console', (message) => {
      if (message.type() === 'error') problems.push(`${message.text()} ${message.location().url}`);
    });
    page.on('request', (request) => {
      if (/^https?:/.test(request.url()) && !request.url().startsWith(site)) problems.push(request.url());
    });
  });
  afterEach(() => page.close());

  /** A page reacts to clicks only after Vue has taken it over. */
  async function open(path: string): Promise<void> {
    await page.goto(site + path);
    await page.waitForFunction('document.querySelector("#app").__vue_app__ !== undefined');
  }

  it('begins with the main job, and has every page of the index in its sidebar', async () => {
    await open('');
    expect(await page.locator('.VPSidebar h2').allTextContents()).to.deep.equal([
      'Start here',
      'Build an application',
      'Operate a cluster',
      'Reference',
      'Internals',
    ]);
    const links = await page.locator('.VPSidebar a').all();
    const paths = await Promise.all(links.map((link) => link.getAttribute('href')));
    expect(paths.slice(0, 3)).to.deep.equal([
      BASE,
      `${BASE}operations/deployment.html`,
      `${BASE}guides/clients.html`,
    ]);
    const listed = readFileSync(join(ROOT, 'docs/README.md'), 'utf8').match(/(?<=\]\()\w[\w/-]+(?=\.md\))/g)!;
    expect(paths).to.include.members(listed.map((path) => `${BASE}${path}.html`));
    expect(problems).to.deep.equal([]);
  });

  it('finds a setting, and opens its page', async () => {
    await open('');
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill('min.insync.replicas');
    const results = page.locator('.VPLocalSearchBox a.result');
    await results.first().waitFor();
    const guide = results.and(page.locator(`[href^="${BASE}guides/durability.html"]`));
    expect(await guide.count()).to.be.above(0);
    await guide.first().click();
    await page.getByRole('heading', { name: 'Durability', level: 1 }).waitFor();
    expect(problems).to.deep.equal([]);
  });

  it('switches the language of all groups of tabs, and remembers the choice', async () => {
    const selected = () => page.getByRole('tab', { selected: true }).allInnerTexts();
    const shown = async () => (await page.getByRole('tabpanel').allInnerTexts()).join();
    await open('');
    expect(await selected()).to.deep.equal(['Node', 'Node']);
    expect(await shown())
      .to.contain('orders.mjs')
      .and.not.contain('orders.py');
    await page.getByRole('tab', { name: 'Python' }).first().click();
    expect(await selected()).to.deep.equal(['Python', 'Python']);
    expect(await shown())
      .to.contain('orders.py')
      .and.not.contain('orders.mjs');
    await page.keyboard.press('ArrowRight');

    await page.locator('.VPSidebar').getByRole('link', { name: 'Deployment' }).click();
    await page.getByRole('heading', { name: 'Deployment', level: 1 }).waitFor();
    await open('');
    expect(await selected()).to.deep.equal(['Go', 'Go']);

    // The second group lacks curl.
    await page.getByRole('tab', { name: 'curl' }).click();
    expect(await selected()).to.deep.equal(['curl', 'Node']);
    expect(problems).to.deep.equal([]);
  });

  it('has the API references', async () => {
    for (const [name, text] of [
      ['Node', 'Tidemark for Node'],
      ['Python', 'The client for Tidemark'],
      ['Python', 'Each backoff is shortened'],
      ['Go', 'Topic.Send'],
      ['gRPC', 'ProduceRecords'],
      ['HTTP', '/v1/topics/{topic}/records'],
    ] as const) {
      await open('');
      await page.locator('main').getByRole('link', { name, exact: true }).last().click();
      await page.waitForURL((url) => url.href !== site);
      await page.getByText(text).filter({ visible: true }).first().waitFor();
    }
    expect(problems).to.deep.equal([]);
  });

  it('draws diagrams', async () => {
    await open('internals/architecture.html');
    expect(await page.locator('.diagram').count()).to.be.above(0);
    await page.waitForFunction('document.querySelector(".diagram:empty") === null');
    expect(problems).to.deep.equal([]);
  });

  it('fits on a phone', async () => {
    await page.setViewportSize({ width: 375, height: 700 });
    for (const path of ['', 'overview.html', 'reference/configuration.html', 'api/go/tidemark.html']) {
      await open(path);
      expect(await page.evaluate('document.documentElement.scrollWidth'), path).to.be.at.most(375);
    }
  });

  it('has the target of every internal link, and loads no file from another host', async () => {
    await open('');
    const contents = new Map<string, Content>();
    const broken: string[] = [];
    const visited = new Set([site]);
    let sources = 0;

    async function contentOf(url: string): Promise<Content> {
      if (!contents.has(url))
        contents.set(url, await page.evaluate(`(${READ_PAGE})(${JSON.stringify(url)})`));
      return contents.get(url)!;
    }

    // The loop also visits the pages that are added while it runs.
    for (const from of visited) {
      const { links, files } = await contentOf(from);
      for (const link of [...links, ...files]) {
        const { href, origin, protocol } = new URL(link, from);
        const [url = '', anchor = ''] = href.split('#');
        if (url.startsWith(SOURCES)) {
          sources++;
          if (!existsSync(join(ROOT, url.slice(SOURCES.length)))) broken.push(`${from}: ${link}`);
        } else if (origin !== new URL(site).origin) {
          if (protocol !== 'data:' && files.includes(link)) broken.push(`${from} loads ${link}`);
        } else {
          visited.add(url);
          const { exists, anchors } = await contentOf(url);
          if (!exists || (anchor !== '' && !anchors.includes(decodeURIComponent(anchor))))
            broken.push(`${from}: ${link}`);
        }
      }
    }
    if (broken.length > 0) expect.fail(`broken links:\n${broken.join('\n')}`);
    expect(sources, 'links to the repository').to.be.above(0);
    expect([...visited]).to.include.members(
      ['CHANGELOG.html', 'clients/go/', 'examples/node/send.mjs.html', 'api/python/tidemark/aio.html'].map(
        (path) => site + path,
      ),
    );
  });
});
