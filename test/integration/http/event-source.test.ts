// A page in Chromium follows a topic through nginx with a plain EventSource, and has no code to reconnect.
// BROKER_KILLS=20 sets the number of kills.
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { eventually, until } from '../../eventually.ts';
import { runCommand, type ProxiedCluster } from '../../proxies/proxied-cluster.ts';
import type { HttpClient, Json } from './http-client.ts';
import { NginxCluster } from './nginx-cluster.ts';
import { WebSite } from './web-site.ts';

const KILLS = Number(process.env['BROKER_KILLS'] ?? 4);
const PARTITIONS = 3;
const CLOSED = 2;

/** The listeners only take notes. */
const PAGE_SCRIPT = `(url) => {
  window.seen = { records: [], opens: 0, ends: 0 };
  window.source = new EventSource(url);
  source.onopen = () => seen.opens++;
  source.onmessage = ({ data }) => seen.records.push(...JSON.parse(data).records);
  source.addEventListener('end', () => seen.ends++);
}`;

describe('an EventSource in Chromium behind nginx @extended', () => {
  const [site, nginx] = [new WebSite(), new NginxCluster()];
  let proxied: ProxiedCluster;
  let http: HttpClient;
  let page: Page;

  before(async function () {
    await site.start(this);
    proxied = await nginx.start(this, {
      'client.http.allowed.origins': site.origin('shop.example'),
      'listener.security.protocol.map': 'CLIENT_TLS:SSL',
    });
    http = proxied.clients[0]!.http();
  });
  beforeEach(async () => (page = await site.open(site.origin('shop.example'))));
  afterEach(() => page.close());
  after(async () => {
    await site.close();
    await nginx.dispose();
  });

  const listen = (path: string) =>
    page.evaluate(`(${PAGE_SCRIPT})('https://${proxied.clients[0]!.address}${path}')`);
  /** Repeats the write with the same Idempotency-Key until it is stored. */
  const write = (topic: string, value: number) =>
    eventually(`record ${value}`, async () => {
      const path = `/v1/topics/${topic}/records?partition=${value % PARTITIONS}`;
      return (await http.post(path, `${value}`, { 'idempotency-key': `${value}` })).status === 200;
    });
  /** Waits for a condition in the page. Rejects if its EventSource gives up. */
  const untilPage = (condition: string) =>
    until(async () => {
      expect(await page.evaluate('source.readyState'), 'the state of the EventSource').not.to.equal(CLOSED);
      return page.evaluate<boolean>(condition);
    });

  it('ends a finished read with status 204, and does not reconnect', async () => {
    await runCommand(proxied.cluster, 'topic', 'create', 'finished', '-p', `${PARTITIONS}`);
    for (const value of [0, 1, 2]) await write('finished', value);
    const statuses: number[] = [];
    page.on('response', (response) => response.url().includes('/v1/') && statuses.push(response.status()));
    await listen('/v1/topics/finished/records');
    // An EventSource never leaves this state.
    await until(async () => (await page.evaluate('source.readyState')) === CLOSED && statuses.length > 1);
    const { records, ends } = await page.evaluate<Json>('seen');
    expect(records.map(({ value }) => value)).to.have.members(['0', '1', '2']);
    expect({ statuses, ends }).to.deep.equal({ statuses: [200, 204], ends: 1 });
  });

  it(`gets each record once and in order through ${KILLS} kills of brokers and an outage of all`, async function () {
    this.timeout(600_000 + KILLS * 60_000);
    const { cluster } = proxied;
    await runCommand(cluster, 'topic', 'create', 'orders', '-p', `${PARTITIONS}`, '-r', '3');
    await listen('/v1/topics/orders/records?follow=true');
    const writer = { count: 0, isStopped: false };
    const writing = (async () => {
      for (; !writer.isStopped; writer.count++) await write('orders', writer.count);
    })();
    /** Waits until the page has a record that is written from now on. */
    const untilNewRecord = () =>
      Promise.race([writing, untilPage(`seen.records.some(({ value }) => value > ${writer.count})`)]);
    const opens = () => page.evaluate<number>('seen.opens');

    try {
      // The kills go round, so at least every third one hits the broker of the stream.
      for (let kill = 0; kill < KILLS; kill++) {
        await untilNewRecord();
        const node = cluster.node(1 + (kill % 3));
        await node.server.kill();
        await untilNewRecord();
        await node.start();
        await eventually('all replicas in sync', async () => {
          const { nodes, underReplicatedPartitionCount } = await node.cluster();
          return underReplicatedPartitionCount === 0 && nodes.every(({ fenced }) => !fenced);
        });
      }
      await untilNewRecord();
      const resumes = (await opens()) - 1;
      expect(resumes, 'resumes').to.be.at.least(Math.floor(KILLS / 3));

      // Only nginx can respond now.
      await Promise.all(cluster.nodes.map(({ server }) => server.kill()));
      await untilPage(`seen.opens > ${await opens()}`);
      await Promise.all(cluster.nodes.map((node) => node.start()));
      await untilNewRecord();
      if ('BROKER_KILLS' in process.env) console.log(`${writer.count} records, ${resumes} resumes`);
    } finally {
      writer.isStopped = true;
      await writing;
    }

    await untilPage(`new Set(seen.records.map(({ value }) => value)).size === ${writer.count}`);
    const records = await page.evaluate<Json[]>('seen.records');
    const sent = Array.from({ length: writer.count }, (_, value) => value);
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const values = records
        .filter((record) => record.partition === partition)
        .map(({ value }) => Number(value));
      expect(values, `partition ${partition}`).to.deep.equal(
        sent.filter((value) => value % PARTITIONS === partition),
      );
    }
  });
});
