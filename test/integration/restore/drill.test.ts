// Three real nodes lose all their disks under load. One command restores them, and the same applications
// continue.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { Kafka, logLevel, type Consumer } from 'kafkajs';
import { connect, Consumer as Reader, Producer, type Queue } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { decodeUtf8 } from '@tidemark/core';
import { freePorts } from '@tidemark/launcher';
import { eventually, until } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { Shop, within, without } from './shop-process.ts';
import type { Step } from './shop.ts';

const SECRET = 'the secret of the backups';
const [TOPICS, QUEUES] = [
  ['shop-orders', 'shop-invoices'],
  ['shop-mails', 'shop-parcels', 'shop-ticks'],
];
const TIERED = { 'remote.storage.enable': 'true', 'remote.upload.interval.ms': '1000' };
const COMPACTED = {
  'cleanup.policy': 'compact',
  'segment.ms': '500',
  'max.compaction.lag.ms': '500',
};
const PARTITIONS = [0, 1];
/** The orders of each phase. */
const ORDERS = 12;
/** kafkajs gives up after these errors, which no broker can avoid (findings/kafkajs-interrupted-login.sh). */
const INTERRUPTED_LOGIN = /authentication failed: (Closed connection|Connection error|Not connected)/;

/** Without `isTiered`, the applications create their queues, and backups have their defaults. */
function drill(isTiered: boolean): void {
  const released = new AbortController();
  const shops: Shop[] = [];
  let survivor: Consumer | undefined;
  const survivorLog: string[] = [];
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
    const internalTopics = ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'];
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
        'log.cleaner.backoff.ms': '200',
        'remote.log.storage.url': pathToFileURL(bucket).href,
        'remote.backup.secret': SECRET,
        // A later backup would leave nothing to roll back.
        ...(isTiered && { 'log.remote.upload.interval.ms': '3600000' }),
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

  /**
   * Starts a Kafka consumer that runs through the loss and the restore. Returns the orders that it has read
   * so far.
   */
  async function startSurvivor(): Promise<readonly string[]> {
    const read: string[] = [];
    survivor = new Kafka({
      brokers: addresses[1]!.split(','),
      sasl: { mechanism: 'scram-sha-256', username: 'shop', password: 'the password of the shop' },
      logLevel: logLevel.INFO,
      logCreator:
        () =>
        ({ log }) =>
          void survivorLog.push(`${log.timestamp} ${log.message}`),
      retry: { maxRetryTime: 1_000 },
    }).consumer({ groupId: 'shop-survivor', maxWaitTimeInMs: 200 });
    await survivor.connect();
    await survivor.subscribe({ topic: 'shop-orders', fromBeginning: true });
    const consume = (): Promise<void> =>
      survivor!.run({
        eachMessage: ({ message }) =>
          Promise.resolve(void read.push(JSON.parse(String(message.value)) as string)),
      });
    survivor.on(survivor.events.CRASH, ({ payload: { error, restart } }) => {
      if (!restart && INTERRUPTED_LOGIN.test(error.message)) void consume();
    });
    await consume();
    return read;
  }

  async function run(command: string): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(command.split(' '));
    expect(code, stdout + stderr).to.equal(0);
    return stdout;
  }

  /** Leaves out aborted transactions, which an application repeats. */
  async function valuesOf(topic: string): Promise<string[]> {
    const values = await run(`consume ${topic} --from start -e -f %v -X isolation.level=read_committed`);
    return values.split('"').filter((id) => id !== '');
  }

  /** Leaves an aborted invoice in the log, which must stay aborted after the restore. */
  async function abortInvoice(): Promise<void> {
    const config = { 'transactional.id': 'shop-aborting' };
    const producer = new Producer({ brokers: cluster.addresses(), config });
    try {
      await producer.beginTransaction();
      await producer.send({ topic: 'shop-invoices', value: JSON.stringify('aborted') });
      await producer.abortTransaction();
    } finally {
      await producer.close();
    }
  }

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
    await topics.create({ name: 'shop-stock', partitions: PARTITIONS.length, configs: COMPACTED });
    for (const name of TOPICS)
      await topics.create({ name, partitions: PARTITIONS.length, configs: isTiered ? TIERED : {} });
    if (!isTiered) return;
    for (const name of QUEUES) {
      await queues.create(name, { partitions: PARTITIONS.length });
      await configs.alter({ resource: { type: 'topic', name }, changes: TIERED });
    }
  }

  /** The records of the compacted topic, as keys and values. The value of a tombstone is empty. */
  async function stockRecords(): Promise<(readonly [string, string])[]> {
    const reader = new Reader({
      brokers: cluster.addresses(),
      config: { 'isolation.level': 'read_committed', 'auto.offset.reset': 'earliest' },
    });
    const partitions = PARTITIONS.map((partition) => ({ topic: 'shop-stock', partition }));
    const records: (readonly [string, string])[] = [];
    try {
      reader.assign(partitions);
      for (const [at, end] of (await reader.endOffsets(partitions)).entries())
        while ((await reader.position(partitions[at]!)) < end.offset)
          for (const { key, value } of await reader.poll({ timeoutMs: 200 }))
            records.push([decodeUtf8(key!), value === null ? '' : (JSON.parse(decodeUtf8(value)) as string)]);
      return records;
    } finally {
      await reader.close();
    }
  }

  /** Resolves when compaction has removed the reservation of the order. */
  const compacted = (order: string): Promise<void> =>
    until(async () =>
      (await stockRecords()).every(([key, value]) => key !== `reserved-${order}` || value === ''),
    );

  /**
   * The compacted topic must have exactly the state after one transaction, which is not before `finished`.
   */
  async function expectStock(finished: readonly string[]): Promise<void> {
    const stock = Object.fromEntries([...new Map(await stockRecords())].filter(([, value]) => value !== ''));
    const { latest = '' } = stock;
    const [shop, last] = latest.split('-');
    const sold = Array.from({ length: Number(last) + 1 }, (_, number) => `${shop}-${number}`);
    expect(sold).to.include.members(finished);
    expect(stock).to.deep.equal({
      ...Object.fromEntries(sold.map((id) => [`sold-${id}`, id])),
      [`reserved-${latest}`]: latest,
      latest,
    });
  }

  async function withFaxes<T>(use: (queue: Queue<string>) => Promise<T>): Promise<T> {
    const operator = connect(cluster.addresses());
    return use(operator.queue('shop-faxes')).finally(() => operator.close());
  }

  const deadFaxes = (): Promise<string[]> =>
    withFaxes(async (queue) => (await queue.list('dead', { limit: 10_000 })).map(({ data }) => data!));

  /** Each ID from before the loss must name its own job, or none if that job is newer than the backup. */
  const expectFaxIds = (before: Shop, finished: readonly string[]): Promise<void> =>
    withFaxes(async (queue) => {
      for (const [order, jobId] of before.ids('faxed').map((each) => each.split(' '))) {
        const allowed = finished.includes(order!) ? [order] : [order, undefined];
        expect((await queue.find(jobId!))?.data, jobId).to.be.oneOf(allowed);
      }
    });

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
    await abortInvoice();
    const operator = connect(cluster.addresses());
    await operator
      .queue('shop-ticks')
      .cron('tick', '* * * ? * *', null)
      .finally(() => operator.close());

    const before = startShop();
    const early = await before.placeOrders(ORDERS);
    const survivorOrders = await startSurvivor();
    // This backup has values that compaction removes before the next one.
    await run('backup create');
    const finished = await before.placeOrders(ORDERS);
    await expectResults(finished, finished);
    await before.hasDone('audited', finished);
    await before.until(async () => without(finished, await deadFaxes()).length === 0);
    await compacted(early[0]!);
    await run('backup create');
    await run('backup status');
    const later = await before.placeOrders(ORDERS);
    await before.hasDone('audited', later);
    if (isTiered) await uploaded(admin);
    const inBucket = isTiered ? later : finished;
    await before.placeOrders(ORDERS / 4);

    await Promise.all([before.kill(), ...cluster.nodes.map(({ server }) => server.kill())]);
    await Promise.all(cluster.nodes.map((node) => node.wipe()));
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await allBrokersActive(cluster.admin());
    await run('backup verify --from-cluster test-cluster');
    const startMs = performance.now();
    const report = await run('restore --finish-uploads');
    const restoreMs = Math.round(performance.now() - startMs);
    expect(report).to.include('1 user, 4 ACLs').and.include('1 recurring record');
    if (isTiered) expect(report).to.include('rolled back in');
    await expectStock(finished);
    expect(await deadFaxes()).to.include.members(finished);
    const keptInvoices = await valuesOf('shop-invoices');

    const after = startShop();
    await after.placeOrders(ORDERS);
    await after.stopOrders();
    const orders = await valuesOf('shop-orders');
    expect(orders).to.include.members([...inBucket, ...after.ids('placed')]);
    await until(() => without(orders, survivorOrders).length === 0).catch(() =>
      expect.fail(
        `the survivor lacks ${without(orders, survivorOrders).join()}: ${survivorLog.slice(-8).join('; ')}`,
      ),
    );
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
    await expectFaxIds(before, finished);
    if (isTiered) expect(await run('restore --take-over -y')).to.include('were taken over');
    await run('backup create');
    await run('backup verify');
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
}

describe('a restore drill with only a bucket @extended', () => drill(false));
describe('a restore drill with tiered topics @extended', () => drill(true));
