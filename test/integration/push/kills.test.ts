// `tidemark queue push`, three brokers and a receiver as real processes, which are killed while posts run.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { freePorts } from '@tidemark/launcher';
import { Program } from '../../clients/program.ts';
import { until } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { ROOT } from '../docs/installed-project.ts';
import { CLI } from '../start-server.ts';
import { newSecret } from './push-fixture.ts';

const JOBS = 300;
const KEYS = 20;

/**
 * Prints each post, and responds only when its input has a line for it. So the test knows what is running.
 */
const RECEIVER = `
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { Webhook } from 'standardwebhooks';
const [secret, port] = process.argv.slice(1);
const held = [];
createInterface({ input: process.stdin }).on('line', (at) => held[at]());
createServer(async (request, response) => {
  const body = await text(request).catch(() => undefined);
  if (body === undefined) return;
  const { job } = new Webhook(secret).verify(body, request.headers);
  const at = held.push(() => response.end(body)) - 1;
  console.log(JSON.stringify({ at, job, webhookId: request.headers['webhook-id'] }));
}).listen(Number(port), '127.0.0.1');`;

describe('queue push under faults @extended', () => {
  const cleanUp: (() => unknown)[] = [];
  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step();
  });

  it('loses no job through kills of itself, of a broker and of its receiver', async () => {
    const cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'num.partitions': '3',
        'group.share.record.lock.duration.ms': '2000',
      },
    });
    const reservation = new AbortController();
    const ports = await freePorts(1, reservation.signal);
    const tidemark = connect(cluster.addresses());
    const admin = cluster.admin();
    cleanUp.push(
      () => reservation.abort(),
      () => cluster.dispose(),
      () => tidemark.close(),
    );
    const mails = tidemark.queue('mails', { attempts: 100, backoff: 10 });
    const added = await mails.addMany(
      Array.from({ length: JOBS }, (_, job) => ({ data: { job }, key: `key-${job % KEYS}` })),
    );

    const secret = newSecret();
    const keyFile = join(cluster.node(1).server.directory, 'key');
    writeFileSync(keyFile, secret);
    const posts: { at: number; job: number; webhookId: string }[] = [];
    const responded = new Set<number>();
    let held: (() => void)[] = [];
    let allowedJobs = 0;
    const start = (...args: readonly string[]): Program => {
      const program = new Program([process.execPath, ...args], ROOT);
      cleanUp.push(() => program.end('SIGKILL'));
      return program;
    };
    const startPush = (): Program =>
      start(
        CLI,
        'queue',
        'push',
        'mails',
        `http://127.0.0.1:${ports[0]}`,
        '--secret-file',
        keyFile,
        '--brokers',
        cluster.addresses().join(),
        '--post-timeout',
        '1h',
        '--max-pause',
        '100ms',
      );
    const startReceiver = (): Program => {
      const program = start('--input-type=module', '-e', RECEIVER, secret, String(ports[0]));
      program.onLine = (line) => {
        const post = JSON.parse(line) as (typeof posts)[number];
        const respond = (): void => {
          responded.add(post.job);
          program.write([String(post.at)]);
        };
        posts.push(post);
        if (responded.size < allowedJobs) respond();
        else held.push(respond);
      };
      return program;
    };
    const allow = (jobs: number): void => {
      allowedJobs = jobs;
      for (const respond of held.splice(0)) respond();
    };
    /** Resolves when so many jobs have had a response, and a post waits for one. */
    const runUntil = (jobs: number): Promise<void> => {
      allow(jobs);
      return push.until(() => responded.size >= jobs && held.length > 0);
    };

    let push = startPush();
    let receiver = startReceiver();
    for (const round of [0, 1]) {
      await runUntil(120 * round + 40);
      await push.end('SIGKILL');
      held = [];
      push = startPush();

      await runUntil(120 * round + 80);
      await receiver.end('SIGKILL');
      held = [];
      receiver = startReceiver();

      await runUntil(120 * round + 120);
      const { partitions } = await admin.topics.describe('mails');
      const broker = cluster.node(partitions[round]!.leaderId);
      await broker.server.kill();
      allow(120 * round + 140);
      await broker.start();
    }
    allow(Infinity);

    for (const [job, { id }] of added.entries()) expect(await mails.wait(id)).to.deep.equal({ job });
    await until(() => responded.size === JOBS);
    expect(posts.length).to.be.above(JOBS);
    expect(new Set(posts.map(({ webhookId }) => webhookId)).size).to.equal(JOBS);
    expect(new Set(posts.map(({ job, webhookId }) => `${job} ${webhookId}`)).size).to.equal(JOBS);
    for (let key = 0; key < KEYS; key++) {
      const order = [...responded].filter((job) => job % KEYS === key);
      expect(order).to.deep.equal(order.toSorted((a, b) => a - b));
    }
    expect(await push.end('SIGTERM'), push.stderr).to.equal(0);
  });
});
