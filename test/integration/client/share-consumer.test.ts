// Share consumers of the client library with a real broker.
// `packages/client/test/connect/job-signal.test.ts` tests the renewal of locks.
import { expect } from 'chai';
import { Consumer, Producer, ShareConsumer, stringDeserializer, type ShareRecord } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { groupService } from '@tidemark/grpc';
import { freePorts } from '@tidemark/launcher';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { until } from '../../eventually.ts';

const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.share.record.lock.duration.ms': '600000',
};

type Queue = ShareConsumer<Uint8Array, string>;
type Options = Partial<ConstructorParameters<typeof ShareConsumer<Uint8Array, string>>[0]>;

const shown = ({ record, deliveryCount }: ShareRecord<Uint8Array, string>): string =>
  `${record.value} #${deliveryCount}`;

describe('share consumers with a real broker', () => {
  let broker: TestBroker;
  let listeners: string;
  let admin: Admin;
  let producer: Producer<string, string>;
  let topic = '';
  let count = 0;
  const open: Queue[] = [];
  const errors: unknown[] = [];

  before(async () => {
    listeners = `CLIENT://127.0.0.1:${(await freePorts(1))[0]},PEER://127.0.0.1:0,HTTP://127.0.0.1:0`;
    broker = await TestBroker.start({ ...SETTINGS, listeners });
    const brokers = [`127.0.0.1:${broker.port}`];
    admin = new Admin({ brokers });
    producer = new Producer<string, string>({ brokers });
    const changes = { 'share.auto.offset.reset': 'earliest' };
    const [altered] = await admin.configs.alterMany([
      { resource: { type: 'group', name: 'workers' }, changes },
    ]);
    expect(altered?.error).to.equal(undefined);
  });
  after(async () => {
    await producer.close();
    await admin.close();
    await broker.stop();
  });
  beforeEach(async () => {
    topic = `jobs-${count++}`;
    await admin.topics.create({ name: topic, partitions: 1 });
  });
  afterEach(async () => {
    await Promise.all(open.splice(0).map((queue) => queue.close()));
    expect(errors.splice(0)).to.deep.equal([]);
  });

  const consumer = (options: Options = {}): Queue => {
    const queue = new ShareConsumer<Uint8Array, string>({
      brokers: [`127.0.0.1:${broker.port}`],
      groupId: 'workers',
      topics: [topic],
      valueDeserializer: stringDeserializer,
      onError: (error) => errors.push(error),
      config: { 'fetch.max.wait.ms': 100 },
      ...options,
    });
    open.push(queue);
    return queue;
  };
  const write = async (...values: string[]): Promise<void> => {
    await Promise.all(values.map((value) => producer.send({ topic, value })));
  };
  /** Takes jobs without acknowledging them. */
  const take = async (queue: Queue, wanted: number): Promise<ShareRecord<Uint8Array, string>[]> => {
    const jobs: ShareRecord<Uint8Array, string>[] = [];
    for await (const job of queue) if (jobs.push(job) === wanted) break;
    return jobs;
  };

  it('share the records of one partition, each for one worker', async () => {
    const done: string[] = [];
    const workers = new Set<Queue>();
    const work = (queue: Queue): Promise<void> =>
      queue.run(
        async ({ record }) => {
          workers.add(queue);
          done.push(record.value!);
          // One worker must not finish all jobs before the other one has joined.
          await until(() => workers.size === 2);
        },
        { concurrency: 2 },
      );
    const queues = [1, 2].map(() =>
      consumer({ config: { 'max.poll.records': 2, 'fetch.max.wait.ms': 100 } }),
    );
    const runs = queues.map(work);
    const values = Array.from({ length: 200 }, (_, at) => `job ${at}`);
    for (let at = 0; at < values.length; at += 10) await write(...values.slice(at, at + 10));
    await until(() => done.length >= values.length);
    await Promise.all(queues.map((queue) => queue.close()));
    await Promise.all(runs);
    expect(done.toSorted()).to.deep.equal(values.toSorted());
    expect(workers.size).to.equal(2);
    const [offset] = (await admin.groups.listShareOffsets('workers')).filter((each) => each.topic === topic);
    expect(offset).to.include({ startOffset: 200, lag: 0 });
  });

  it('try a job again as its result says', async () => {
    await write('accepted', 'failed', 'released', 'rejected', 'delayed');
    const queue = consumer();
    const jobs = await take(queue, 5);
    const [accepted, failed, released, rejected, delayed] = jobs;
    const startedMs = performance.now();
    const results = await Promise.all([
      ...[accepted!.accept(), failed!.fail(), released!.release(), rejected!.reject()],
      delayed!.fail({ delayMs: 300 }),
    ]);
    expect(results).to.deep.equal([true, true, true, true, true]);
    const again = await take(queue, 3);
    expect(again.map(shown)).to.have.members(['failed #2', 'released #1', 'delayed #2']);
    expect(performance.now() - startedMs).to.be.at.least(300);
    for (const job of again) await job.accept();
    expect(() => again[0]!.accept()).to.throw(/accept\(\) was called after accept\(\)/);
    expect(() => jobs[0]!.fail({ delayMs: -1 })).to.throw(/delayMs is -1/);
  });

  it('try a job again whose handler has thrown, and report the error with the job', async () => {
    await write('unlucky');
    const reported: string[] = [];
    const queue = consumer({
      onError: (error, job) => reported.push(`${job?.record.value}: ${String(error)}`),
    });
    const seen: string[] = [];
    await queue.run((job) => {
      seen.push(shown(job));
      if (job.deliveryCount === 1) throw new Error('no luck');
      void queue.close();
    });
    expect(seen).to.deep.equal(['unlucky #1', 'unlucky #2']);
    expect(reported).to.deep.equal(['unlucky: Error: no luck']);
  });

  it('report an acknowledgement that comes too late @extended', async () => {
    await write('slow');
    const late: string[] = [];
    const changes = { 'share.auto.offset.reset': 'earliest', 'share.record.lock.duration.ms': '1000' };
    await admin.configs.alterMany([{ resource: { type: 'group', name: 'hasty' }, changes }]);
    const queue = consumer({
      groupId: 'hasty',
      maxProcessingMs: 0,
      onLate: (_job, { message }) => late.push(message),
    });
    const [slow] = await take(queue, 1);
    const other = consumer({ groupId: 'hasty', onLate: () => undefined });
    let [again] = await take(other, 1);
    expect(again!.deliveryCount).to.be.above(slow!.deliveryCount);
    await until(() => slow!.signal.aborted);
    expect(await slow!.accept()).to.equal(false);
    expect(late.join()).to.match(/jobs-\d+-0@0: the acknowledgement had no effect/);
    // The job is still unfinished. On a slow machine, the other consumer can lose its lock too.
    while (!(await again!.accept())) [again] = await take(other, 1);
  });

  it('return the records that the application has not received when they are closed', async () => {
    await write(...Array.from({ length: 5 }, (_, at) => `job ${at}`));
    const queue = consumer();
    const [first] = await take(queue, 1);
    await first!.accept();
    await queue.close();
    const rest = await take(consumer(), 4);
    expect(rest.map(shown)).to.deep.equal(['job 1 #1', 'job 2 #1', 'job 3 #1', 'job 4 #1']);
    await Promise.all(rest.map((job) => job.accept()));
  });

  it('get records again after an operator has changed the offsets of the group', async () => {
    await write('again');
    const queue = consumer();
    const [job] = await take(queue, 1);
    await job!.accept();
    await queue.close();
    const partitions = [{ topic, partition: 0, startOffset: 0 }];
    const request = { groupId: 'workers', partitions };
    const { results } = await broker.call(groupService.AlterShareGroupOffsets, request);
    expect(results[0]!.error).to.equal(null);
    const [repeated] = await take(consumer(), 1);
    expect(shown(repeated!)).to.equal('again #1');
    await repeated!.accept();
  });

  it('keep their records and continue after a restart of the broker @extended', async () => {
    await write('before', 'held');
    const queue = consumer();
    const [before, held] = await take(queue, 2);
    await before!.accept();
    const { folder } = broker;
    await broker.stop(true);
    broker = await TestBroker.start({ ...SETTINGS, listeners }, folder);
    await write('after');
    const [after] = await take(queue, 1);
    expect(shown(after!)).to.equal('after #1');
    expect(await Promise.all([after!.accept(), held!.accept()])).to.deep.equal([true, true]);
  });

  it('do not acknowledge records of a recreated topic with the results of the old one @extended', async () => {
    await write('old');
    const late: string[] = [];
    const queue = consumer({ onLate: ({ record }) => late.push(String(record.value)) });
    const [old] = await take(queue, 1);
    await admin.topics.delete(topic);
    await admin.topics.create({ name: topic, partitions: 1 });
    await write('new');
    const [job] = await take(queue, 1);
    expect([old!.record.offset, job!.record.offset, job!.record.value]).to.deep.equal([0, 0, 'new']);
    const isOldAccepted = old!.accept();
    await new Promise(setImmediate);
    expect(await job!.accept()).to.equal(true);
    // The consumer retries the old acknowledgement until the lock expires or it is closed.
    await queue.close({ timeoutMs: 0 });
    expect(await isOldAccepted).to.equal(false);
    expect(late).to.deep.equal(['old']);
  });

  it('reject invalid options', () => {
    expect(() => consumer({ groupId: '' })).to.throw(/groupId is ""/);
    expect(() => consumer({ topics: [] })).to.throw(/topics: the list is empty/);
    const text = 'mails' as unknown as string[];
    expect(() => consumer({ topics: text })).to.throw(/topics: "mails" is not a list; use \["mails"\]/);
    const ofGroup = { 'auto.offset.reset': 'earliest' } as object;
    expect(() => consumer({ config: ofGroup })).to.throw(/for the group, with `tidemark group alter/);
    expect(() => consumer({ config: { 'group.id': 'x' } as object })).to.throw(/groupId/);
  });

  it('get an error if the group is a consumer group, and its members if it is a share group @extended', async () => {
    const brokers = [`127.0.0.1:${broker.port}`];
    const config = { 'group.protocol': 'consumer' } as const;
    const reader = new Consumer({ brokers, groupId: 'readers', config });
    reader.subscribe([topic]);
    while (reader.assignment.length === 0) await reader.poll({ timeoutMs: 20 });
    const queue = new ShareConsumer({
      brokers,
      groupId: 'readers',
      topics: [topic],
      onError: () => undefined,
    });
    const rejected = await queue.run(() => undefined).catch(String);
    expect(rejected).to.match(/GROUP_ID_NOT_FOUND.*is not a share group\. Use another group ID/);
    await Promise.all([queue.close(), reader.close()]);
    await producer.send({ topic, value: 'job' });
    for await (const job of consumer()) {
      await job.accept();
      break;
    }
    const other = new Consumer({ brokers, groupId: 'workers', config });
    other.subscribe([topic]);
    expect(await other.poll({ timeoutMs: 60_000 }).catch(String)).to.match(/GROUP_ID_NOT_FOUND/);
    await other.close();
  });
});
