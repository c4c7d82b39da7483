// Backups while a partition is offline or a transaction stays open, and what a restore makes of them.
import { expect } from 'chai';
import { Consumer, Producer, ShareConsumer, stringDeserializer } from '@tidemark/client';
import { failure, type PartitionIndex } from '@tidemark/core';
import { BackedUpCluster, TIERED } from '@tidemark/simulation/fixtures';

const producerFor = ({ fixture }: BackedUpCluster, id: string) =>
  new Producer({ ...fixture.main.options, config: { 'transactional.id': id } });

async function book(cluster: BackedUpCluster, value: string, ...topics: string[]): Promise<void> {
  const producer = producerFor(cluster, topics.join());
  await producer.transaction(async (transaction) => {
    for (const topic of topics) await transaction.send({ topic, value });
  });
  await producer.close();
}

/**
 * Copies one record in a transaction with its offset. The group and the producer have the name of the output.
 */
async function copy(cluster: BackedUpCluster, from: string, to: string, isPrepared = false): Promise<void> {
  const consumer = new Consumer({
    ...cluster.fixture.main.options,
    groupId: to,
    config: { 'auto.offset.reset': 'earliest', 'enable.auto.commit': false, 'max.poll.records': 1 },
    valueDeserializer: stringDeserializer,
  });
  consumer.subscribe([from]);
  const [record] = await consumer.poll({ timeoutMs: 20_000 });
  await producerFor(cluster, to)[isPrepared ? 'prepareTransaction' : 'transaction'](async (transaction) => {
    await transaction.send({ topic: to, value: record!.value });
    await transaction.sendOffsets(consumer);
  });
  await consumer.close();
}

/** Leaves the only replicas of a topic on the last broker, and kills that. */
async function takeOffline({ admin, fixture }: BackedUpCluster, topic: string): Promise<void> {
  const host = fixture.hosts.at(-1)!;
  const partitions = async () => (await admin.topics.describe(topic)).partitions;
  await admin.cluster.reassignPartitions(
    (await partitions()).map(({ partition }) => ({ topic, partition, brokerIds: [host.id] })),
  );
  await fixture.until(async () => (await partitions()).every(({ replicas }) => replicas.length === 1));
  host.end('kill');
  await fixture.pause(3_000);
}

/** Takes a backup, and returns the parts that it has held back. */
const backUp = async ({ admin }: BackedUpCluster): Promise<readonly string[]> =>
  (await admin.backups.create()).parts.filter(({ state }) => state === 'held-back').map(({ name }) => name);

async function expectValues({ fixture }: BackedUpCluster, expected: Record<string, string>): Promise<void> {
  const found: Record<string, string> = {};
  for (const topic of Object.keys(expected)) found[topic] = (await fixture.values(topic)).join('');
  expect(found).to.deep.equal(expected);
}

const offsets = async ({ admin }: BackedUpCluster, group: string) =>
  Object.fromEntries((await admin.groups.listOffsets(group)).map(({ topic, offset }) => [topic, offset]));

describe('an offline partition', () => {
  it('holds back the partitions that have shared transactions with it, and no others @extended', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['debits', 'credits', 'fees', 'ledger'], {});
      await book(cluster, 'a', 'debits', 'credits', 'ledger');
      await backUp(cluster);
      await book(cluster, 'b', 'debits', 'credits');
      await takeOffline(cluster, 'debits');
      expect(await backUp(cluster)).to.deep.equal(['credits', 'debits']);
      await book(cluster, 'c', 'credits', 'fees');
      await book(cluster, 'd', 'ledger');
      expect(await backUp(cluster)).to.deep.equal(['credits', 'debits', 'fees']);
      expect(await cluster.health()).to.match(/held-back-backup: .*credits: it depends on debits-0/);
    });
    await lost.restored((cluster) =>
      expectValues(cluster, { debits: 'a', credits: 'a', fees: '', ledger: 'ad' }),
    );
  });
});

describe('an offline partition @extended', () => {
  it('holds back nothing else if its topic is excluded', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['ledger']);
      await cluster.createTopics(['scratch'], { 'backup.enable': 'false' });
      await book(cluster, 'a', 'ledger', 'scratch');
      await takeOffline(cluster, 'scratch');
      expect(await backUp(cluster)).to.deep.equal([]);
    });
    await lost.restored((cluster) => expectValues(cluster, { ledger: 'a' }));
  });

  it('keeps its offsets and transactional copies at its own moment, through many backups', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await cluster.createTopics(['orders', 'invoices', 'clicks', 'totals'], {});
      for (const offset of [1, 2]) {
        for (const [topic, to] of [
          ['orders', 'invoices'],
          ['clicks', 'totals'],
        ] as const) {
          await book(cluster, String(offset), topic);
          await copy(cluster, topic, to);
          await admin.groups.alterOffsets('audit', [{ topic, partition: 0, offset }]);
        }
        if (offset === 1) await backUp(cluster);
      }
      const { backup } = await admin.backups.status();
      await takeOffline(cluster, 'orders');
      for (let round = 0; round < 5; round++) {
        expect(await backUp(cluster)).to.deep.equal(['invoices', 'orders']);
        await fixture.pause(3_000);
      }
      for (const id of [backup, undefined])
        expect((await admin.backups.verify({ backup: id })).problems).to.deep.equal([]);
    });
    await lost.successor(async (cluster) => {
      expect((await cluster.restore()).warnings.join()).to.contain('invoices, orders');
      await expectValues(cluster, { orders: '1', invoices: '1', clicks: '12', totals: '12' });
      expect(await offsets(cluster, 'audit')).to.deep.equal({ orders: 1, clicks: 2 });
    });
  });

  for (const offline of ['orders', '__consumer_offsets', '__share_group_state'])
    it(`of ${offline} lets a share group continue that is newer than the previous backup`, async () => {
      const receive = async ({ fixture }: BackedUpCluster, wanted: string) => {
        const consumer = new ShareConsumer({
          ...fixture.main.options,
          groupId: 'workers',
          topics: ['orders'],
          valueDeserializer: stringDeserializer,
        });
        const values: unknown[] = [];
        void consumer.run(({ record }) => void values.push(record.value));
        await fixture.until(() => values.includes(wanted));
        await consumer.close();
      };
      const lost = await BackedUpCluster.run(async (cluster) => {
        await cluster.createTopics(['orders'], {});
        await cluster.fixture.configureGroup('workers', { 'share.auto.offset.reset': 'earliest' });
        await backUp(cluster);
        await book(cluster, 'a', 'orders');
        await receive(cluster, 'a');
        await takeOffline(cluster, offline);
        await backUp(cluster);
      });
      await lost.restored(async (cluster) => {
        await book(cluster, 'b', 'orders');
        await receive(cluster, 'b');
      });
    });

  it('releases unrelated transactions when their coordinator is back', () =>
    BackedUpCluster.run(async (cluster) => {
      const { fixture } = cluster;
      await cluster.createTopics(['debits', 'credits', 'ledger'], {});
      await book(cluster, 'a', 'debits', 'credits');
      await book(cluster, 'a', 'ledger');
      await takeOffline(cluster, 'debits');
      const coordinators = fixture.hosts.flatMap(
        ({ node }) => node?.serving?.node.broker?.transactions ?? [],
      );
      const loading = { transactions: [], failure: failure('COORDINATOR_LOAD_IN_PROGRESS') };
      for (const each of coordinators) each.list = () => loading;
      expect(await backUp(cluster)).to.deep.equal(['transactions', 'credits', 'debits', 'ledger']);
      for (const each of coordinators) Reflect.deleteProperty(each, 'list');
      expect(await backUp(cluster)).to.deep.equal(['credits', 'debits']);
    }));

  it('is assumed if its leader cannot be reached', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      const [first, ...others] = fixture.hosts;
      for (const { id } of fixture.hosts)
        await admin.topics.create({ name: `on-${id}`, assignments: [[id]] });
      const far = others.find(({ node }) => !node!.serving!.node.metadata.isActive)!;
      fixture.cutLink(first!, far);
      expect(await backUp(cluster)).to.deep.equal([`on-${far.id}`]);
    }));

  it('is assumed for a partition whose copy keeps failing', () =>
    BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'ledger'], {});
      await book(cluster, 'a', 'orders');
      for (const { node } of cluster.fixture.hosts)
        node!.replicas!.partition('orders', 0 as PartitionIndex)!.localLog.read = () =>
          failure('CORRUPT_MESSAGE');
      for (let round = 0; round < 2; round++) expect(await backUp(cluster)).to.deep.equal(['orders']);
    }));

  it('is reported if no backup has it, and is backed up soon after it returns', () =>
    BackedUpCluster.run(async (cluster) => {
      const { admin, fixture } = cluster;
      await cluster.createTopics(['orders'], {});
      await takeOffline(cluster, 'orders');
      await backUp(cluster);
      expect(await cluster.health()).to.contain('no earlier backup has it');
      expect((await admin.backups.verify()).problems.join()).to.contain('lacks topic orders');
      fixture.hosts.at(-1)!.start();
      await fixture.pause(35_000);
      expect(await cluster.health()).to.equal('');
    }));

  for (const [topic, held, invoices] of [
    ['__consumer_offsets', ['offsets', 'invoices'], 'a'],
    ['__transaction_state', ['transactions'], 'ab'],
  ] as const) {
    it(`of ${topic} leaves a transactional copy exact`, async () => {
      const lost = await BackedUpCluster.run(async (cluster) => {
        await cluster.createTopics(['orders', 'invoices'], {});
        for (const value of 'abc') await book(cluster, value, 'orders');
        await copy(cluster, 'orders', 'invoices');
        await backUp(cluster);
        await copy(cluster, 'orders', 'invoices');
        await takeOffline(cluster, topic);
        expect(await backUp(cluster)).to.deep.equal(held);
      });
      await lost.restored(async (cluster) => {
        await copy(cluster, 'orders', 'invoices');
        await expectValues(cluster, { invoices: 'abc'.slice(0, invoices.length + 1) });
      });
    });
  }

  it('of __transaction_state holds back the partitions of a transaction whose outcome it has', () =>
    BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'invoices'], {});
      await book(cluster, 'a', 'orders');
      await copy(cluster, 'orders', 'invoices', true);
      await takeOffline(cluster, '__transaction_state');
      expect(await backUp(cluster)).to.deep.equal(['transactions', 'invoices']);
    }));

  for (const [topic, held] of [
    ['uploads-dead', ['resize', 'uploads']],
    ['__schedules', ['schedules', 'resize', 'uploads']],
    ['__share_group_state', ['job states', 'mails', 'resize', 'uploads']],
  ] as const) {
    it(`of ${topic} holds back a flow, which runs again`, async () => {
      const work = async ({ tidemark }: BackedUpCluster) => {
        const workers = ['resize', 'uploads'].map((name) => tidemark.queue(name).process(() => name));
        expect(await tidemark.queue('uploads').wait('parent')).to.equal('uploads');
        for (const worker of workers) await worker.close();
      };
      const lost = await BackedUpCluster.run(async (cluster) => {
        for (const name of ['mails', 'resize', 'uploads'])
          await cluster.admin.queues.create(name, { partitions: 1 });
        await cluster.tidemark.addFlow({
          queue: 'uploads',
          id: 'parent',
          children: [{ queue: 'resize', data: 1 }],
        });
        await cluster.fixture.pause(1_000);
        await backUp(cluster);
        await work(cluster);
        await takeOffline(cluster, topic);
        expect(await backUp(cluster)).to.deep.equal(held);
      });
      await lost.restored(work);
    });
  }
});

describe('a long transaction in a tiered topic @extended', () => {
  it('is rolled back, and keeps no later record out of the backup', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['debits', 'credits']);
      await new Promise((sent) => {
        void producerFor(cluster, 'slow').transaction(async (transaction) => {
          sent(await transaction.send({ topic: 'debits', value: 'x' }));
          await cluster.fixture.pause(50_000);
        });
      });
      await book(cluster, 'a', 'debits', 'credits');
      await backUp(cluster);
    });
    await lost.restored((cluster) => expectValues(cluster, { debits: 'a', credits: 'a' }));
  });
});

describe('a prepared transaction @extended', () => {
  for (const [where, configs, isUploaded] of [
    ['a copied topic', {}, false],
    ['a tiered topic', TIERED, false],
    ['a tiered topic that has uploaded its end', TIERED, true],
  ] as const) {
    it(`in ${where} keeps its token and its scheduled records`, async () => {
      let token = '';
      const lost = await BackedUpCluster.run(async (cluster) => {
        await cluster.createTopics(['orders'], configs);
        const prepared = await producerFor(cluster, 'shop').prepareTransaction(async (transaction) => {
          void transaction.send({ topic: 'orders', value: 'b', headers: { 'tidemark.delay.ms': '3000' } });
          await transaction.send({ topic: 'orders', value: 'a' });
        });
        ({ token } = prepared);
        await backUp(cluster);
        if (isUploaded) await prepared.commit();
        await cluster.upload();
      });
      await lost.restored(async (cluster) => {
        const producer = new Producer({
          ...cluster.fixture.main.options,
          config: { 'transactional.id': 'shop' },
          onPreparedTransaction: (found) => (found.token === token ? 'commit' : 'abort'),
        });
        await producer.transaction((transaction) => transaction.send({ topic: 'orders', value: 'c' }));
        await cluster.fixture.pause(5_000);
        await expectValues(cluster, { orders: 'acb' });
      });
    });

    it(`in ${where} delays no backup, and is still prepared after a restore`, async () => {
      const lost = await BackedUpCluster.run(async (cluster) => {
        await cluster.createTopics(['orders', 'invoices'], configs);
        await book(cluster, 'p', 'orders');
        await book(cluster, 'a', 'invoices');
        await copy(cluster, 'orders', 'invoices', true);
        await book(cluster, 'b', 'invoices', 'orders');
        expect(await backUp(cluster)).to.deep.equal([]);
        expect((await cluster.admin.backups.verify()).problems).to.deep.equal([]);
        if (isUploaded) await cluster.admin.transactions.commit('invoices');
        await cluster.upload();
      });
      const backup = lost.backups.at(-1)!.split('/').at(-2);
      for (const end of ['commit', 'abort'] as const) {
        await lost.restored(async (cluster) => {
          const { transactions } = cluster.admin;
          const { state, producerId } = await transactions.describe('invoices');
          expect(state).to.equal('Prepared');
          expect(await cluster.fixture.values('invoices')).not.to.include('p');
          await transactions[end]('invoices');
          if (end === 'abort') await copy(cluster, 'orders', 'invoices');
          await copy(cluster, 'orders', 'invoices');
          expect(await cluster.fixture.values('invoices')).to.have.members(['a', 'p', 'b', 'b']);
          expect((await transactions.describe('invoices')).producerId).not.to.equal(producerId);
        }, backup);
      }
    });
  }
});
