// One old job does not keep the later ones on the disks or in the bucket, and loses nothing by that.
import { expect } from 'chai';
import { connect, Postpone, UnrecoverableError, type Queue, type Tidemark } from '@tidemark/client';
import type { PartitionIndex } from '@tidemark/core';
import { BackedUpCluster, ClientFixture, type FixtureOptions } from '@tidemark/simulation/fixtures';

const NONE = { waiting: 0, delayed: 0, active: 0, retrying: 0, dead: 0 };
const LATER_JOBS = 40;
/** The later jobs take five times as much. */
const BOUND_BYTES = 4_000;
const OPTIONS: FixtureOptions = { hasCleanup: true, segmentBytes: 8_192, maxEvents: 500_000 };
const padded = (name: string): string => name.padEnd(500);

class Scenario {
  readonly fixture: ClientFixture;
  readonly tidemark: Tidemark;
  readonly queue: Queue<string>;
  /** The data and the attempt of each job that was started. */
  readonly started: string[] = [];
  /** From now on, all jobs succeed. */
  isRepaired = false;

  constructor(fixture: ClientFixture) {
    const { brokers, clock, random, transport } = fixture.process('application').options;
    this.fixture = fixture;
    this.tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
    this.queue = this.tidemark.queue('jobs', { attempts: 2, backoff: '30s' });
  }

  work(): void {
    const handle = async ({ data, attempt }: { data: string; attempt: number }): Promise<void> => {
      const kind = data.trim();
      this.started.push(`${kind} ${attempt}`);
      if (this.isRepaired) return;
      if (kind === 'postponed') throw new Postpone('30s');
      if (kind === 'retrying') throw new Error('no luck');
      if (kind === 'dead') throw new UnrecoverableError('broken');
      if (kind === 'running') await this.fixture.until(() => this.isRepaired);
    };
    this.queue.process(handle, { concurrency: 10 });
  }

  async runLaterJobs(kind = 'quick'): Promise<void> {
    const count = (): number => this.started.filter((each) => each === `${kind} 1`).length;
    const expected = count() + LATER_JOBS;
    for (let added = 0; added < LATER_JOBS; added++) await this.queue.add(padded(kind));
    await this.fixture.until(() => count() >= expected);
  }

  /** Leaves only the dead job `old` open. */
  async discardLaterJobs(): Promise<void> {
    const { fixture, queue } = this;
    await fixture.until(async () => (await queue.counts()).active === 0);
    for (const job of await queue.list('dead')) if (job.id !== 'old') await queue.discard(job);
  }

  expire(topic: string): Promise<void> {
    return this.fixture.configureTopic(topic, { 'retention.bytes': '0' });
  }

  freed(topic: string, hosts = this.fixture.hosts): Promise<void> {
    return this.fixture.until(() =>
      hosts.every((host) => host.fileSizes(`${topic}-0`, '.log').writtenBytes < BOUND_BYTES),
    );
  }

  /** Takes backups meanwhile, because the latest one holds what was unfinished at its cut. */
  async freedInBucket(cluster: BackedUpCluster, topic: string): Promise<void> {
    const { bucket } = this.fixture.store;
    const isSegment = (key: string): boolean => key.includes(`/${topic}/`) && key.includes('/segments/');
    const sizeBytes = (): number =>
      bucket
        .keys()
        .filter(isSegment)
        .reduce((sum, key) => sum + bucket.get(key)!.length, 0);
    await cluster.setInterval(2_000);
    await this.fixture.until(() => sizeBytes() < BOUND_BYTES);
  }

  /** The stored ranges of cancelled jobs. */
  async cancellations() {
    const { replicas, sharePartitions } = (await this.replicas('jobs')).leader.node!.serving!.node.broker!;
    return sharePartitions.cancelledJobs!(replicas.partition('jobs', 0 as PartitionIndex)!);
  }

  async replicas(topic: string) {
    const { admin, hosts } = this.fixture;
    const { replicas } = await admin.topics.describeReplicas([topic]);
    const leader = hosts.find(({ id }) => id === replicas.find(({ isLeader }) => isLeader)!.brokerId)!;
    return { leader, followers: hosts.filter((host) => host !== leader) };
  }
}

const scenario = (body: (scenario: Scenario) => Promise<void>) => (): Promise<void> =>
  ClientFixture.run((fixture) => body(new Scenario(fixture)), OPTIONS);

describe('the space behind an old job @extended', () => {
  it(
    'is freed on all replicas, and the job continues with its ID and attempts after a restart',
    scenario(async (test) => {
      const { fixture, queue, started } = test;
      test.work();
      for (const id of ['postponed', 'retrying', 'running']) await queue.add(id, { id });
      await queue.add('delayed', { id: 'delayed', delay: '30s' });
      await test.expire('jobs');
      await test.runLaterJobs();
      await test.freed('jobs');
      const counts = await queue.counts();
      await fixture.restartBrokers();
      await fixture.pause(3_000);
      expect(await queue.counts()).to.deep.equal(counts);
      expect((await queue.add('again', { id: 'retrying' })).isDuplicate).to.equal(true);
      started.length = 0;
      test.isRepaired = true;
      await fixture.until(() => started.length === 3);
      expect(started).to.have.members(['postponed 1', 'retrying 2', 'delayed 1']);
      await fixture.pause(500);
      expect(await queue.counts()).to.include(NONE);
    }),
  );

  it(
    'is freed behind a dead job, and a replica that has missed the resolutions reopens nothing',
    scenario(async (test) => {
      const { fixture, queue, started } = test;
      await queue.add('dead', { id: 'old' });
      test.work();
      await test.runLaterJobs('dead');
      await fixture.pause(1_000);
      const {
        leader,
        followers: [away, other],
      } = await test.replicas('jobs-dead');
      away!.end('kill');
      await fixture.pause(3_000);
      await test.discardLaterJobs();
      await test.expire('jobs-dead');
      await test.freed('jobs-dead', [leader, other!]);
      // The returning replica must not depend on thinning its own log.
      await fixture.configureTopic('jobs-dead', { 'retention.bytes': '-1' });
      away!.start();
      await test.freed('jobs-dead');
      await fixture.pause(2_000);
      leader.end('kill');
      await fixture.pause(3_000);
      const dead = await queue.list('dead');
      expect(dead.map(({ id }) => id)).to.deep.equal(['old']);
      started.length = 0;
      test.isRepaired = true;
      await queue.resend(dead[0]!);
      await fixture.until(() => started.length === 1);
    }),
  );

  it(
    'is neither counted nor delivered after a seek to the start',
    scenario(async (test) => {
      const { fixture, queue, started } = test;
      await queue.add('postponed');
      test.work();
      await test.runLaterJobs();
      await test.expire('jobs');
      await fixture.until(async () => (await fixture.values('jobs')).length === 1);
      await queue.pause();
      await fixture.admin.groups.seek('jobs', [{ topic: 'jobs', partition: 0, to: 'start' }]);
      expect(await queue.counts()).to.include({ ...NONE, waiting: 1 });
      started.length = 0;
      await queue.resume();
      await fixture.pause(1_000);
      expect(started).to.deep.equal(['postponed 1']);
    }),
  );

  it(
    'has no cancellations after their window, and the cancelled jobs stay finished',
    scenario(async (test) => {
      const { fixture, queue, started } = test;
      await queue.add('postponed', { id: 'old' });
      await fixture.configureGroup('jobs', { 'share.deduplication.window.ms': '1000' });
      const ids = Array.from({ length: LATER_JOBS }, (_, at) => `job-${at}`);
      for (const id of ids) {
        await queue.add('quick');
        await queue.add('cancelled', { id });
      }
      await Promise.all(ids.map((id) => queue.cancel(id)));
      await fixture.pause(5_000);
      expect(await test.cancellations()).to.have.length(LATER_JOBS);
      test.work();
      await fixture.pause(5_000);
      await fixture.restartBrokers();
      await fixture.pause(3_000);
      expect(await test.cancellations()).to.deep.equal([]);
      expect(started)
        .to.have.length(LATER_JOBS + 1)
        .and.not.include('cancelled 1');
      expect((await queue.add('again', { id: 'old' })).isDuplicate).to.equal(true);
    }),
  );

  it(
    'shows in the health check if it is a real backlog',
    scenario(async (test) => {
      const { fixture, queue } = test;
      const held = async () =>
        (await fixture.admin.cluster.health()).reasons.find(({ what }) => what === 'held-retention');
      await queue.add('postponed');
      for (let added = 0; added < LATER_JOBS; added++) await queue.add(padded('quick'));
      await test.expire('jobs');
      await fixture.until(held);
      expect((await held())!.detail).to.include('has not finished: jobs-0');
      test.work();
      await fixture.until(async () => (await held()) === undefined);
    }),
  );

  it(
    'is compacted in a bound topic, and the replaced job still runs after a failover',
    scenario(async (test) => {
      const { fixture, queue, started, tidemark } = test;
      const events = tidemark.topic('events', { partitions: 1 });
      await events.send('earlier', { key: 'k', routingKey: 'other' });
      await queue.bind('events', 'order');
      await fixture.configureTopic('events', {
        'cleanup.policy': 'compact',
        'max.compaction.lag.ms': '1000',
      });
      test.work();
      await events.send('postponed', { key: 'k', routingKey: 'order' });
      for (let sent = 0; sent < LATER_JOBS; sent++)
        await events.send(padded('later'), { key: 'k', routingKey: 'other' });
      await test.freed('events');
      (await test.replicas('events')).leader.end('kill');
      test.isRepaired = true;
      await fixture.until(() => started.length === 2);
      await fixture.until(async () => (await fixture.values('events')).length === 1);
      expect(started).to.deep.equal(['postponed 1', 'postponed 1']);
    }),
  );

  it(
    'keeps new jobs at thinned offsets after an unclean election',
    scenario(async (test) => {
      const { fixture, queue, started } = test;
      const { admin, hosts } = fixture;
      const [ahead, behind, partition] = [hosts[0]!, hosts[1]!, { topic: 'jobs', partition: 0 }];
      await queue.add('postponed');
      await fixture.configureTopic('jobs', { 'min.insync.replicas': '1' });
      await admin.cluster.reassignPartitions([{ ...partition, brokerIds: [1, 2] }]);
      test.work();
      await test.runLaterJobs();
      await fixture.pause(1_000);
      fixture.allowDataLoss();
      behind.end('kill');
      await fixture.pause(2_000);
      await test.runLaterJobs();
      const { localLog } = ahead.node!.serving!.node.broker!.replicas.partition('jobs', 0 as PartitionIndex)!;
      const { sizeBytes } = localLog;
      await test.expire('jobs');
      // The leader fails in the middle of its pass, beyond the end of the other log.
      while (localLog.sizeBytes > sizeBytes / 3) await fixture.pause(1);
      ahead.end('kill');
      behind.start();
      await fixture.pause(3_000);
      await admin.cluster.electLeaders('unclean', [partition]);
      await queue.add('retrying');
      await test.runLaterJobs();
      ahead.start();
      await test.freed('jobs', [ahead, behind]);
      await fixture.pause(3_000);
      behind.end('kill');
      started.length = 0;
      test.isRepaired = true;
      await fixture.until(() => started.length === 2);
      expect(started).to.have.members(['postponed 1', 'retrying 2']);
    }),
  );

  it(
    'is freed in a bound topic while no worker runs',
    scenario(async (test) => {
      const { fixture, queue, started, tidemark } = test;
      const events = tidemark.topic('events', { partitions: 1 });
      await events.send('earlier', { routingKey: 'other' });
      await queue.bind('events', 'order');
      await events.send('old', { routingKey: 'order' });
      for (let sent = 0; sent < LATER_JOBS; sent++)
        await events.send(padded('later'), { routingKey: 'other' });
      await test.expire('events');
      await test.freed('events');
      expect(await queue.counts()).to.include({ ...NONE, waiting: 1 });
      test.work();
      await fixture.until(() => started.length > 0);
      expect(started).to.deep.equal(['old 1']);
    }),
  );
});

describe('the space behind an old job of a cluster with a bucket @extended', () => {
  it('leaves the disks of a tiered queue, while readers get all records and the job needs no store', () =>
    BackedUpCluster.run(async (cluster) => {
      const test = new Scenario(cluster.fixture);
      const { fixture, queue, started } = test;
      await cluster.createQueue('jobs', { attempts: 2, backoff: '30s' });
      await fixture.configureGroup('jobs', { 'share.deduplication.window.ms': '1000' });
      await Promise.all([queue.add('postponed', { id: 'old' }), queue.add('neighbor')]);
      test.work();
      await test.runLaterJobs();
      await fixture.configureTopic('jobs', { 'local.retention.bytes': '0' });
      await test.freed('jobs');
      expect(await fixture.values('jobs')).to.have.length(LATER_JOBS + 2);

      fixture.store.inject({ state: 'down' });
      await fixture.restartBrokers();
      expect((await queue.add('again', { id: 'old' })).isDuplicate).to.equal(true);
      started.length = 0;
      test.isRepaired = true;
      await queue.add('new');
      await fixture.until(() => started.length === 2);
      expect(started).to.deep.equal(['new 1', 'postponed 1']);
    }, OPTIONS));

  for (const isTiered of [true, false]) {
    it(`is freed, and a restore of ${isTiered ? 'a tiered' : 'a default'} queue has only the old jobs`, async () => {
      const lost = await BackedUpCluster.run(async (cluster) => {
        const test = new Scenario(cluster.fixture);
        if (isTiered) await cluster.createQueue('jobs', { attempts: 2, backoff: '30s' });
        await test.queue.add('dead', { id: 'old' });
        await test.queue.add('postponed');
        test.work();
        await test.runLaterJobs('dead');
        await cluster.backUp();
        await test.discardLaterJobs();
        for (const topic of ['jobs', 'jobs-dead']) await test.expire(topic);
        for (const topic of ['jobs', 'jobs-dead'])
          await (isTiered ? test.freedInBucket(cluster, topic) : test.freed(topic));
        await cluster.backUp();
      }, OPTIONS);
      await lost.restored(async ({ fixture }) => {
        const test = new Scenario(fixture);
        expect((await test.queue.list('dead')).map(({ id }) => id)).to.deep.equal(['old']);
        expect((await fixture.values('jobs')).length).to.be.below(LATER_JOBS / 4);
        test.isRepaired = true;
        test.work();
        await fixture.until(() => test.started.length > 0);
        expect(test.started).to.deep.equal(['postponed 1']);
      });
    });
  }
});
