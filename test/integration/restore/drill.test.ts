// Three real nodes lose all their disks under load. One command restores them, and the same applications continue.
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { Kafka, logLevel, type Consumer } from 'kafkajs';
import { connect } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { freePorts } from '@tidemark/launcher';
import { eventually, until } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import type { Step } from './shop.ts';

const SECRET = 'the secret of the backups';
const [TOPICS, QUEUES] = [
  ['shop-orders', 'shop-invoices'],
  ['shop-mails', 'shop-parcels', 'shop-ticks'],
];
const TIERED = { 'remote.storage.enable': 'true', 'remote.upload.interval.ms': '1000' };
const PARTITIONS = [0, 1];
/** The orders of each phase. */
const ORDERS = 12;

/** One run of the applications. */
class Shop {
  readonly #child: ChildProcess;
  readonly #steps: [Step, string][] = [];

  constructor(addresses: readonly string[]) {
    this.#child = fork(new URL('shop.ts', import.meta.url), addresses, { execArgv: ['--import=tsx'] });
    this.#child.on('message', (step: [Step, string]) => this.#steps.push(step));
  }

  ids(wanted: Step): string[] {
    return this.#steps.filter(([step]) => step === wanted).map(([, id]) => id);
  }

  /** Resolves with all orders so far, after `count` more. */
  async placeOrders(count: number): Promise<readonly string[]> {
    const total = this.ids('placed').length + count;
    await this.until(() => this.ids('placed').length >= total);
    return this.ids('placed');
  }

  async stopOrders(): Promise<void> {
    this.#child.send('stop');
    await this.until(() => this.ids('stopped').length > 0);
  }

  until(condition: () => boolean | Promise<boolean>): Promise<void> {
    return until(condition).catch((cause: unknown) => {
      throw new Error(`${String(cause)}; last errors of the shop: ${this.ids('error').slice(-5).join('\n')}`);
    });
  }

  hasDone(step: Step, ids: readonly string[]): Promise<void> {
    return this.until(() => without(ids, this.ids(step)).length === 0);
  }

  async kill(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
  }
}

const without = (ids: readonly string[], others: readonly string[]): string[] =>
  ids.filter((id) => !others.includes(id));
const within = (ids: readonly string[], others: readonly string[]): string[] =>
  ids.filter((id) => others.includes(id));

describe('a restore drill @extended', () => {
  const released = new AbortController();
  const shops: Shop[] = [];
  let survivor: Consumer | undefined;
  let bucket: string;
  let cluster: Cluster;
  let addresses: readonly string[];

  // The operator uses a listener without a login, and the applications two others with SCRAM.
  before(async () => {
    bucket = await mkdtemp(join(tmpdir(), 'tidemark-bucket-'));
    const nodes = await Promise.all(
      [1, 2, 3].map(async (id) => {
        const free = await freePorts(4, released.signal);
        const ports = { CLIENT: free[0]!, CLIENT_APP: free[1]!, KAFKA: free[2]!, PEER: free[3]! };
        const listeners = Object.entries(ports).map(([name, port]) => `${name}://127.0.0.1:${port}`);
        return { id, ports, settings: { listeners: listeners.join() } };
      }),
    );
    addresses = (['CLIENT_APP', 'KAFKA'] as const).map((name) =>
      nodes.map(({ ports }) => `127.0.0.1:${ports[name]}`).join(),
    );
    const internalTopics = [
      'offsets.topic',
      'transaction.state.log',
      'share.coordinator.state.topic',
      'schedules.topic',
    ];
    cluster = await Cluster.start({
      nodes,
      hasKafka: true,
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        ...Object.fromEntries(internalTopics.map((name) => [`${name}.num.partitions`, '3'])),
        'listener.security.protocol.map': 'CLIENT_APP:SASL_PLAINTEXT,KAFKA:SASL_PLAINTEXT',
        'authorizer.class.name': 'StandardAuthorizer',
        'super.users': 'User:ANONYMOUS',
        'group.initial.rebalance.delay.ms': '0',
        'remote.log.storage.url': pathToFileURL(bucket).href,
        'remote.log.manager.task.interval.ms': '100',
        'log.remote.upload.interval.ms': '3600000',
        'remote.backup.secret': SECRET,
      },
    });
  });

  after(async () => {
    await Promise.all(shops.map((shop) => shop.kill()));
    await survivor?.disconnect();
    await cluster.dispose();
    released.abort();
    await rm(bucket, { recursive: true });
  });

  const startShop = (): Shop => (shops[shops.length] = new Shop(addresses));

  /** Starts a Kafka consumer that runs through the loss and the restore. Returns the orders that it has read so far. */
  async function startSurvivor(): Promise<readonly string[]> {
    const read: string[] = [];
    survivor = new Kafka({
      brokers: addresses[1]!.split(','),
      sasl: { mechanism: 'scram-sha-256', username: 'shop', password: 'the password of the shop' },
      logLevel: logLevel.NOTHING,
      retry: { maxRetryTime: 1_000 },
    }).consumer({ groupId: 'shop-survivor', maxWaitTimeInMs: 200 });
    await survivor.connect();
    await survivor.subscribe({ topic: 'shop-orders', fromBeginning: true });
    await survivor.run({
      eachMessage: ({ message }) =>
        Promise.resolve(void read.push(JSON.parse(String(message.value)) as string)),
    });
    return read;
  }

  async function run(command: string): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(command.split(' '));
    expect(code, stdout + stderr).to.equal(0);
    return stdout;
  }

  const valuesOf = async (topic: string): Promise<string[]> =>
    (await run(`consume ${topic} --from start -e -f %v`)).split('"').filter((id) => id !== '');

  const allBrokersActive = (admin: Admin) =>
    eventually('three active brokers', async () => {
      const { brokers } = await admin.cluster.describe();
      return brokers.filter(({ fenced }) => !fenced).length === 3;
    });

  async function setUp({ configs, queues, security, topics }: Admin): Promise<void> {
    await security.upsertCredential({ user: 'shop', password: 'the password of the shop' });
    const acl = {
      patternType: 'prefixed',
      principal: 'User:shop',
      host: '*',
      operation: 'all',
      permission: 'allow',
    };
    await security.createAcls([
      ...['topic', 'group', 'transactional-id'].map((resourceType) => ({
        ...acl,
        resourceType,
        resourceName: 'shop-',
      })),
      { ...acl, resourceType: 'transactional-id', resourceName: 'tidemark-' },
    ]);
    for (const name of TOPICS) await topics.create({ name, partitions: PARTITIONS.length, configs: TIERED });
    for (const name of QUEUES) {
      await queues.create(name, { partitions: PARTITIONS.length });
      await configs.alter({ resource: { type: 'topic', name }, changes: TIERED });
    }
  }

  const setBackupInterval = ({ configs }: Admin, ms: number) =>
    configs.alter({
      resource: { type: 'broker', name: '' },
      changes: { 'log.remote.upload.interval.ms': String(ms) },
    });

  /** Takes a backup from after the call, and then no further ones. */
  async function backUp(admin: Admin): Promise<void> {
    await setBackupInterval(admin, 1_000);
    await eventually('a backup', async () =>
      (await readdir(bucket, { recursive: true })).some((path) => /backups=.*manifest$/.test(path)),
    );
    await setBackupInterval(admin, 3_600_000);
  }

  /** Resolves when the bucket has the records that the tiered topics had at the call. */
  async function uploaded({ topics }: Admin): Promise<void> {
    const offsets = async (spec: 'end' | 'last-uploaded'): Promise<number[]> => {
      const wanted = [...TOPICS, ...QUEUES].flatMap((topic) =>
        PARTITIONS.map((partition) => ({ topic, partition, spec })),
      );
      return (await topics.listOffsets(wanted)).map(({ offset }) => offset);
    };
    const ends = await offsets('end');
    await until(async () => (await offsets('last-uploaded')).every((offset, at) => offset + 1 >= ends[at]!));
  }

  /** Checks the results of the mails and of the flows of these orders. */
  async function expectResults(mailed: readonly string[], packed: readonly string[]): Promise<void> {
    const operator = connect(cluster.addresses());
    const resultsOf = (queue: string, ids: readonly string[]) =>
      Promise.all(ids.map((id) => operator.queue(queue).wait(id)));
    try {
      expect(await resultsOf('shop-mails', mailed)).to.deep.equal(mailed.map((id) => `sent ${id}`));
      expect(await resultsOf('shop-parcels', packed)).to.deep.equal(packed.map((id) => `${id}a,${id}b`));
    } finally {
      await operator.close();
    }
  }

  it('loses only what was not uploaded, repeats only work after the backup, and bills each order once', async function () {
    this.timeout(900_000);
    const admin = cluster.admin();
    await allBrokersActive(admin);
    await setUp(admin);
    const operator = connect(cluster.addresses());
    await operator
      .queue('shop-ticks')
      .cron('tick', '* * * ? * *', null)
      .finally(() => operator.close());

    const survivorOrders = await startSurvivor();
    const before = startShop();
    const finished = await before.placeOrders(ORDERS);
    await expectResults(finished, finished);
    await before.hasDone('audited', finished);
    await backUp(admin);
    const inBucket = await before.placeOrders(ORDERS);
    await before.hasDone('audited', inBucket);
    await uploaded(admin);
    await before.placeOrders(ORDERS / 4);

    await Promise.all([before.kill(), ...cluster.nodes.map(({ server }) => server.kill())]);
    await Promise.all(cluster.nodes.map((node) => node.wipe()));
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await allBrokersActive(cluster.admin());
    const startMs = performance.now();
    const report = await run('restore --finish-uploads');
    const restoreMs = Math.round(performance.now() - startMs);
    expect(report)
      .to.include('1 user, 4 ACLs')
      .and.include('1 recurring record')
      .and.include('rolled back in');
    // The backup has the short interval with which it was taken.
    await setBackupInterval(cluster.admin(), 3_600_000);
    const keptInvoices = await valuesOf('shop-invoices');

    const after = startShop();
    await after.placeOrders(ORDERS);
    await after.stopOrders();
    const orders = await valuesOf('shop-orders');
    expect(orders).to.include.members([...inBucket, ...after.ids('placed')]);
    await after.until(() => without(orders, survivorOrders).length === 0);
    await after.hasDone('audited', without(orders, keptInvoices));
    expect(await valuesOf('shop-invoices')).to.have.members(orders);
    expect(after.ids('audited'), 'a Kafka client skips what was rolled back').to.have.length(
      new Set(after.ids('audited')).size,
    );
    await after.hasDone('shipped', without(orders, before.ids('shipped')));
    await expectResults([...inBucket, ...after.ids('placed')], [...finished, ...after.ids('placed')]);
    await after.until(() => after.ids('tick').length > 0);
    for (const step of ['mailed', 'flow-ran'] as const)
      expect(within(after.ids(step), finished), step).to.deep.equal([]);
    expect(await run('restore --take-over -y')).to.include('were taken over');
    expect(cluster.stderr).not.to.include(SECRET);

    const placed = before.ids('placed');
    const reader = connect(cluster.addresses());
    const lostJobs = async (queue: string): Promise<number> =>
      (await Promise.all(placed.map((id) => reader.queue(queue).find(id)))).filter((job) => job === undefined)
        .length;
    const [lostMails, lostFlows] = await Promise.all([
      lostJobs('shop-mails'),
      lostJobs('shop-parcels'),
    ]).finally(() => reader.close());
    const repeated = (step: Step): number => within(after.ids(step), before.ids(step)).length;
    console.log(`${report}
Restored in ${restoreMs} ms. Of ${placed.length} orders, ${finished.length} were finished before the backup, and ${inBucket.length} known to be uploaded.
Lost: ${without(placed, orders).length} records, ${lostMails} jobs, ${lostFlows} flows. Invoices that were rolled back: ${without(before.ids('audited'), keptInvoices).length}.
Repeated: ${repeated('shipped')} records of a group, ${repeated('audited')} of a Kafka group, ${repeated('mailed')} jobs, ${repeated('flow-ran')} jobs of flows, ${repeated('tick')} cron jobs.
Errors that the applications saw after the restore: ${after.ids('error').length}.`);
  });
});
