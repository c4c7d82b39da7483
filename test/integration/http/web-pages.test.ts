// Pages in Chromium try to use a broker without logins. The state of the broker shows what they have
// achieved, because a page can write without seeing a response.
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { freePorts } from '@tidemark/launcher';
import { until } from '../../eventually.ts';
import { startServer, type ServerProcess } from '../start-server.ts';
import { recordsOf } from './http-broker.ts';
import { HTTP_ENABLED, HttpClient, type Json } from './http-client.ts';
import { WebSite } from './web-site.ts';

const SECRET = 'the secret record';

/** Each function of the page sends a POST. Only the first one can declare its body as JSON. */
const WRITES = {
  fetch: `(url, body) => fetch(url, { method: 'POST', body, headers: { 'content-type': 'application/json' } })`,
  'simple-fetch': `(url, body) => fetch(url, { method: 'POST', body })`,
  'no-cors': `(url, body) => fetch(url, { method: 'POST', body, mode: 'no-cors' })`,
  beacon: `async (url, body) => navigator.sendBeacon(url, body)`,
  form: `async (action, body) => {
    const frame = Object.assign(document.createElement('iframe'), { name: action });
    const form = Object.assign(document.createElement('form'), { action, method: 'POST', enctype: 'text/plain', target: action });
    form.append(Object.assign(document.createElement('input'), { name: body }));
    document.body.append(frame, form);
    form.submit();
  }`,
};

/** Each function of the page returns the text that it could read. */
const READS = {
  fetch: `(url) => fetch(url).then((response) => response.text())`,
  'no-cors': `(url) => fetch(url, { mode: 'no-cors' }).then((response) => response.text())`,
  EventSource: `(url) => new Promise((resolve, reject) => {
    const source = new EventSource(url);
    source.onmessage = ({ data }) => (source.close(), resolve(data));
    source.onerror = () => source.readyState === EventSource.CLOSED && reject();
  })`,
};

describe('a web page in Chromium @extended', () => {
  const site = new WebSite();
  const reservation = new AbortController();
  let server: ServerProcess;
  let http: HttpClient;
  let port: number;
  let dispose: (() => Promise<void>) | undefined;
  let round = 0;

  before(async function () {
    await site.start(this);
    const [first, second] = await freePorts(2, reservation.signal);
    port = second!;
    server = await startServer({
      settings: {
        ...HTTP_ENABLED,
        'client.http.allowed.origins': site.origin('shop.example'),
        listeners: `CLIENT://127.0.0.1:${first},CLIENT_NAMED://127.0.0.1:${port}`,
        'advertised.listeners': `CLIENT://127.0.0.1:${first},CLIENT_NAMED://broker.example:${port}`,
      },
    });
    http = new HttpClient(server.address);
    dispose = () => {
      http.close();
      return server.dispose();
    };
    await http.call('AdminService/CreateTopic', { topic: 'secrets', partitionCount: 1 });
    expect((await http.post('/v1/topics/secrets/records', SECRET)).status).to.equal(200);
  });

  after(async () => {
    await site.close();
    await dispose?.();
    reservation.abort();
  });

  /** Resolves when the browser has a response to the request, or has given up. */
  async function send(page: Page, script: string, url: string, body: string): Promise<void> {
    let hasEnded = false;
    const note = (request: { url(): string }): void => void (hasEnded ||= request.url() === url);
    page.on('response', note).on('requestfailed', note);
    await page.evaluate(
      `(${script})(${JSON.stringify(url)}, ${JSON.stringify(body)}).then(() => {}, () => {})`,
    );
    await until(() => hasEnded);
    page.off('response', note).off('requestfailed', note);
  }

  /** Lets a page try every way, and returns those that have had an effect. */
  async function achievements(pageUrl: string, brokerUrl: string): Promise<Record<string, string[]>> {
    const topic = `round-${++round}`;
    await http.call('AdminService/CreateTopic', { topic, partitionCount: 1 });
    const page = await site.open(pageUrl);
    const read: string[] = [];
    for (const [way, script] of Object.entries(READS)) {
      const text = await page.evaluate<string>(
        `(${script})('${brokerUrl}/v1/topics/secrets/records').catch(() => '')`,
      );
      if (text.includes(SECRET)) read.push(way);
    }
    for (const [way, script] of Object.entries(WRITES)) {
      await send(page, script, `${brokerUrl}/v1/topics/${topic}/records?key=${way}`, 'a record');
      // The first job creates its queue.
      await send(page, script, `${brokerUrl}/v1/queues/${topic}.${way}/jobs`, '{}');
      const creation = JSON.stringify({ topic: `created-${topic}.${way}` });
      await send(page, script, `${brokerUrl}/tidemark.v1.AdminService/CreateTopic`, creation);
    }
    await page.close();

    const events = await http.allEvents(`/v1/topics/${topic}/records`);
    const { topics } = (await http.call('AdminService/ListTopics', {})).json;
    const queues = ((await http.call('AdminService/ListQueues', {})).json['queues'] ?? []) as Json[];
    const ways = Object.keys(WRITES);
    return {
      read,
      wrote: recordsOf(events).map(({ key }) => key),
      addedJob: ways.filter((way) => queues.some(({ queue }) => queue === `${topic}.${way}`)),
      administered: ways.filter((way) => topics.some((each) => each['topic'] === `created-${topic}.${way}`)),
    };
  }

  const NOTHING = { read: [], wrote: [], addedJob: [], administered: [] };

  // Browsers send Sec-Fetch-Site to a loopback address, but not to a name without TLS.
  for (const host of ['127.0.0.1', 'broker.example']) {
    describe(`that calls ${host}`, () => {
      const from = (name: string) => achievements(site.origin(name), `http://${host}:${port}`);

      it('reads, writes and administers if its origin is listed', async () => {
        const all = Object.keys(WRITES);
        expect(await from('shop.example')).to.deep.equal({
          read: ['fetch', 'EventSource'],
          wrote: all,
          addedJob: all,
          administered: ['fetch'],
        });
      });

      it('achieves nothing from another site', async () => {
        expect(await from('other.example')).to.deep.equal(NOTHING);
      });

      it("achieves nothing from another port of the broker's host", async () => {
        expect(await from(host)).to.deep.equal(NOTHING);
      });
    });
  }

  it('achieves nothing if its own name resolves to the broker, as after DNS rebinding', async () => {
    // The document is the broker's refusal, but it has the origin that the site's page would have.
    const url = `http://rebound.example:${port}`;
    expect(await achievements(url, url)).to.deep.equal(NOTHING);
  });
});
