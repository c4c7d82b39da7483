// What applications find after a cluster has lost all its disks and was restored from its bucket.
import { expect } from 'chai';
import { Consumer, Producer, stringDeserializer, UnrecoverableError } from '@tidemark/client';
import { BackedUpCluster, TIERED } from '@tidemark/simulation/fixtures';

const producerOf = ({ fixture }: BackedUpCluster, transactionalId?: string) =>
  new Producer({
    ...fixture.main.options,
    config: transactionalId === undefined ? {} : { 'transactional.id': transactionalId },
  });

async function send(cluster: BackedUpCluster, topic: string, ...values: string[]): Promise<void> {
  const producer = producerOf(cluster);
  for (const value of values) await producer.send({ topic, value });
  await producer.close();
}

/** Copies `count` records of `orders` to both topics, each in a transaction with its offset. */
async function bill(cluster: BackedUpCluster, count: number, beforeCommit?: () => void): Promise<void> {
  const config = {
    'auto.offset.reset': 'earliest',
    'enable.auto.commit': false,
    'max.poll.records': 1,
  } as const;
  const consumer = new Consumer({
    ...cluster.fixture.main.options,
    groupId: 'billing',
    config,
    valueDeserializer: stringDeserializer,
  });
  consumer.subscribe(['orders']);
  const producer = producerOf(cluster, 'billing');
  for (let done = 0; done < count;) {
    for (const { value } of await consumer.poll({ timeoutMs: 1_000 })) {
      await producer.transaction(async (transaction) => {
        for (const topic of ['debits', 'credits']) await transaction.send({ topic, value });
        await transaction.sendOffsets(consumer);
        beforeCommit?.();
      });
      done++;
    }
  }
  await consumer.close();
}

describe('a restored cluster', () => {
  it('repeats the transactions after its backup, and has their effects once', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'debits']);
      await cluster.createTopics(['credits'], { 'remote.storage.enable': 'true' });
      await send(cluster, 'orders', 'a', 'b');
      await bill(cluster, 1);
      await cluster.backUp();
      await send(cluster, 'orders', 'c');
      await bill(cluster, 2);
      await cluster.upload();
    });
    await lost.successor(async (cluster) => {
      const { contents, warnings } = await cluster.restore();
      expect(contents).to.include({ groupOffsets: 1 });
      expect(warnings.join()).to.contain('rolled back in debits.');
      expect(await cluster.fixture.values('orders')).to.deep.equal(['a', 'b', 'c']);
      expect(await cluster.fixture.values('debits')).to.deep.equal(['a']);
      await bill(cluster, 2);
      for (const topic of ['debits', 'credits'])
        expect(await cluster.fixture.values(topic)).to.deep.equal(['a', 'b', 'c']);
    });
  });

  it('runs the unfinished jobs of a queue, and keeps results, dead jobs and schedules @extended', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('mails');
      const mails = cluster.tidemark.queue<string>('mails');
      const worker = mails.process(({ data }) => {
        if (data === 'dead') throw new UnrecoverableError('no such address');
        return `sent ${data}`;
      });
      for (const id of ['dead', 'finished']) await mails.add(id, { id });
      await mails.wait('finished');
      await worker.close();
      await mails.add('waiting');
      await mails.add('delayed', { id: 'delayed', delay: '1h' });
      await mails.add('due', { delay: '4s' });
      await mails.cron('nightly', '0 3 * * *', 'cron');
      await cluster.backUp();
      await mails.add('late');
      await mails.add('late and delayed', { id: 'late', delay: '1h' });
      const ran: string[] = [];
      mails.process(({ data }) => void ran.push(data));
      await cluster.fixture.until(() => ran.includes('due'));
      await cluster.upload();
    });
    await lost.restored(async ({ fixture, tidemark }) => {
      const mails = tidemark.queue<string>('mails');
      const ran: string[] = [];
      mails.process(({ data }) => void ran.push(data));
      expect(await mails.wait('finished')).to.equal('sent finished');
      expect((await mails.list('dead')).map(({ data }) => data)).to.deep.equal(['dead']);
      for (const id of ['delayed', 'late']) expect(await mails.runNow(id)).to.equal(true);
      await fixture.until(() => ran.length >= 5);
      await fixture.pause(3_000);
      expect(ran).to.have.members(['waiting', 'due', 'late', 'delayed', 'late and delayed']);
      expect(await mails.removeCron('nightly')).to.equal(true);
    });
  });

  it('continues the offsets of a topic whose records were not in the bucket, and names it', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['clicks'], { 'backup.enable': 'false' });
      await send(cluster, 'clicks', 'a', 'b');
      await cluster.admin.groups.alterOffsets('stats', [{ topic: 'clicks', partition: 0, offset: 2 }]);
      await cluster.backUp();
    });
    await lost.successor(async (cluster) => {
      const { topics } = await cluster.restore();
      expect(topics).to.deep.equal([
        { topic: 'clicks', queue: '', hasRecords: false, lostOffsets: 2, partitions: [] },
      ]);
      await send(cluster, 'clicks', 'c');
      expect((await cluster.fixture.records('clicks')).map(({ offset }) => offset)).to.deep.equal([2]);
      expect((await cluster.admin.groups.listOffsets('stats')).map(({ offset }) => offset)).to.deep.equal([
        2,
      ]);
    });
  });
});

describe('a restored cluster @extended', () => {
  it('rolls back a transaction that was open at the backup, with its scheduled records', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['debits']);
      await send(cluster, 'debits', 'before');
      await cluster.setInterval(3_000);
      await producerOf(cluster, 'slow').transaction(async (transaction) => {
        void transaction.send({
          topic: 'debits',
          value: 'scheduled',
          headers: { 'tidemark.delay.ms': '8000' },
        });
        await transaction.send({ topic: 'debits', value: 'open' });
        await cluster.fixture.until(
          () => cluster.fixture.hosts[0]!.node!.serving!.node.metadata.image.backups().length > 0,
        );
        await cluster.setInterval(3_600_000);
        await cluster.fixture.pause(1_000);
        expect(cluster.backups).to.deep.equal([]);
      });
      await send(cluster, 'debits', 'after');
      await cluster.upload();
    });
    await lost.restored(async ({ fixture }) => {
      await fixture.pause(10_000);
      expect(await fixture.values('debits')).to.deep.equal(['before', 'after']);
    });
  });

  it('keeps a transaction whose commit was decided, but not written to its partitions', async () => {
    let backup = '';
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'debits', 'credits']);
      await send(cluster, 'orders', 'a', 'b');
      const billing = bill(cluster, 1, () =>
        ['debits', '__consumer_offsets'].forEach((each) => cluster.freeze(each)),
      );
      await cluster.fixture.until(async () =>
        (await cluster.admin.transactions.list()).transactions.some(({ state }) => state === 'PrepareCommit'),
      );
      backup = await cluster.firstBackup();
      await billing;
    });
    const { partitions } = lost.manifest(backup);
    expect(partitions.flatMap(({ open }) => open.map(({ outcome }) => outcome))).to.deep.equal([
      'committing',
    ]);
    await lost.restored(async (cluster) => {
      await bill(cluster, 1);
      for (const topic of ['debits', 'credits'])
        expect(await cluster.fixture.values(topic)).to.deep.equal(['a', 'b']);
    }, backup);
  });

  it('releases the parent of a flow once, after its children have run again', async () => {
    const work = ({ tidemark }: BackedUpCluster, ran: string[]) => {
      tidemark.queue<string>('resize').process(({ data }) => (ran.push(data), data));
      tidemark
        .queue('uploads')
        .process(
          async (job) => (ran.push(job.id), (await job.children()).map(({ result }) => result).join()),
        );
    };
    const add = ({ tidemark }: BackedUpCluster, id: string) =>
      tidemark.addFlow({
        queue: 'uploads',
        id,
        children: ['a', 'b'].map((data) => ({ queue: 'resize', data: id + data })),
      });
    const lost = await BackedUpCluster.run(async (cluster) => {
      for (const name of ['uploads', 'resize']) await cluster.createQueue(name);
      await add(cluster, '1');
      await cluster.backUp();
      await add(cluster, '2');
      work(cluster, []);
      for (const id of ['1', '2']) await cluster.tidemark.queue('uploads').wait(id);
      await cluster.upload();
    });
    await lost.restored(async (cluster) => {
      const ran: string[] = [];
      work(cluster, ran);
      expect(await cluster.tidemark.queue('uploads').wait('1')).to.equal('1a,1b');
      await cluster.fixture.pause(3_000);
      expect(ran).to.deep.equal(['1a', '1b', '1']);
      expect(await cluster.tidemark.queue('uploads').find('2')).to.equal(undefined);
    });
  });

  it('has the options and the cron jobs of a queue that was excluded, and no parent that waits for ever', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.admin.queues.create('uploads', { partitions: 1, attempts: 7 });
      await cluster.fixture.configureTopic('uploads', { 'backup.enable': 'false' });
      const uploads = cluster.tidemark.queue('uploads');
      await uploads.add('lost');
      await uploads.add('delayed', { id: 'delayed', delay: '1h' });
      await cluster.tidemark.addFlow({
        queue: 'uploads',
        id: 'parent',
        children: [{ queue: 'uploads', data: 'child' }],
      });
      await uploads.cron('nightly', '0 3 * * *', 'cron');
      await cluster.backUp();
    });
    await lost.successor(async (cluster) => {
      expect((await cluster.restore()).contents).to.include({
        queues: 1,
        scheduledRecords: 1,
        recurringRecords: 1,
      });
      const uploads = cluster.tidemark.queue<string>('uploads');
      uploads.process(({ data }) => data);
      expect(await uploads.find('parent')).to.equal(undefined);
      await uploads.runNow('delayed');
      expect(await uploads.wait('delayed')).to.equal('delayed');
      expect(await uploads.request('new')).to.equal('new');
      expect((await cluster.admin.queues.describe('uploads')).options).to.include({ attempts: 7 });
    });
  });

  it('makes a parent dead whose children were in a queue that was excluded', async () => {
    const add = ({ tidemark }: BackedUpCluster, id: string) =>
      tidemark.addFlow({ queue: 'uploads', id, children: [{ queue: 'resize', data: id }] });
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createQueue('uploads');
      await cluster.admin.queues.create('resize', { partitions: 1 });
      await cluster.fixture.configureTopic('resize', { 'backup.enable': 'false' });
      await add(cluster, 'old');
      await cluster.backUp();
    });
    await lost.restored(async (cluster) => {
      const uploads = cluster.tidemark.queue('uploads');
      for (const name of ['uploads', 'resize']) cluster.tidemark.queue(name).process(() => 'done');
      await add(cluster, 'new');
      expect(await uploads.wait('new')).to.equal('done');
      await cluster.fixture.until(async () => (await uploads.find('old'))?.state === 'dead');
      expect((await uploads.find('old'))!.lastError).to.contain('restored without its jobs');
    });
  });

  it('rolls back the transactions in a topic that is newer than the backup, but not in a copy of it', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'debits']);
      await send(cluster, 'orders', 'a');
      await cluster.backUp();
      await cluster.createTopics(['credits']);
      await send(cluster, 'credits', 'plain');
      await bill(cluster, 1);
      const headers = { 'tidemark.delay.ms': '8000' };
      await producerOf(cluster).send({ topic: 'credits', value: 'scheduled', headers });
      await cluster.upload();
    });
    await lost.restored(async (cluster) => {
      const { admin, fixture } = cluster;
      const { sourceCluster } = await admin.topics.listStored();
      await admin.topics.restore('credits', { sourceCluster, as: 'copy' });
      const { warnings } = await admin.topics.restore('credits', { sourceCluster });
      await bill(cluster, 1);
      await fixture.pause(10_000);
      expect(await fixture.values('credits')).to.have.members(['plain', 'a', 'scheduled']);
      expect(await fixture.values('copy')).to.deep.equal(['plain', 'a']);
      expect(warnings.join()).to.contain('its transactions are rolled back');
    });
  });

  it('keeps the transactions of an older topic that is restored again as a single one', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'debits']);
      await cluster.createTopics(['credits'], {});
      await send(cluster, 'orders', 'a');
      await bill(cluster, 1);
      await cluster.backUp();
      await cluster.fixture.configureTopic('credits', TIERED);
      await cluster.upload();
    });
    await lost.restored(async ({ admin, fixture }) => {
      const { sourceCluster } = await admin.topics.listStored();
      await admin.topics.delete('credits');
      await admin.topics.restore('credits', { sourceCluster });
      expect(await fixture.values('credits')).to.deep.equal(['a']);
    });
  });

  it('keeps its rollbacks when it is lost and restored again', async () => {
    const first = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['orders', 'debits', 'credits']);
      await send(cluster, 'orders', 'a', 'b', 'c');
      await bill(cluster, 1);
      await cluster.backUp();
      await bill(cluster, 2);
      await cluster.upload();
    });
    const second = await first.restored(async (cluster) => {
      await bill(cluster, 1);
      await cluster.backUp();
    });
    await second.restored(async (cluster) => {
      await bill(cluster, 1);
      expect(await cluster.fixture.values('debits')).to.deep.equal(['a', 'b', 'c']);
    });
  });

  it('gives a bound queue the records that its bindings selected', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics(['events']);
      await cluster.createQueue('audit');
      await cluster.tidemark.topic('events').send('before the binding', { routingKey: 'order.paid' });
      await cluster.tidemark.queue('audit').bind('events', 'order.*');
      await cluster.backUp();
      for (const routingKey of ['order.paid', 'user.new'])
        await cluster.tidemark.topic('events').send(routingKey, { routingKey });
      await cluster.upload();
    });
    await lost.restored(async ({ fixture, tidemark }) => {
      const ran: unknown[] = [];
      tidemark.queue('audit').process(({ data }) => void ran.push(data));
      await tidemark.topic('events').send('new', { routingKey: 'order.new' });
      await fixture.until(() => ran.length >= 2);
      expect(ran).to.deep.equal(['order.paid', 'new']);
    });
  });
});
