// A call that is repeated with `retry_age_ms` never runs a job twice: the brokers recognize or refuse it.
import { expect } from 'chai';
import { encodeUtf8 } from '@tidemark/core';
import { queueService } from '@tidemark/grpc';
import type { AddJobResultOutput, NewJob } from '@tidemark/messages';
import { ClientFixture, CommitScenario } from '@tidemark/simulation/fixtures';

const queue = 'jobs';
const LONG = { timeoutMs: 20_000 };
const REFUSED = 'REQUEST_TIMED_OUT for good';

const job = (name: string, options: NewJob = {}): NewJob => ({
  retryId: name,
  data: encodeUtf8(JSON.stringify(name)),
  ...options,
});

const outcomeOf = ({ error, duplicate }: Pick<AddJobResultOutput, 'duplicate' | 'error'>): string =>
  error === null ? (duplicate ? 'duplicate' : 'added') : `${error.name}${error.retriable ? '' : ' for good'}`;

class Scene {
  readonly runs: unknown[] = [];
  readonly fixture: ClientFixture;

  constructor(fixture: ClientFixture) {
    this.fixture = fixture;
  }

  async add(at: number, jobs: NewJob[], retryAgeMs = 0): Promise<string[]> {
    const { results } = await this.#broker(at).unary(queueService.AddJobs, { queue, jobs, retryAgeMs }, LONG);
    return results.map(outcomeOf);
  }

  async addFlow(at: number, root: NewJob, retryAgeMs = 0): Promise<string> {
    const jobs = [root, job('child', { retryId: '' })].map((each) => ({ queue, job: each }));
    return outcomeOf(await this.#broker(at).unary(queueService.AddFlow, { jobs, retryAgeMs }, LONG));
  }

  work(): void {
    new CommitScenario(this.fixture).tidemark.queue(queue).process(({ data }) => void this.runs.push(data));
  }

  /** Waits until all jobs have run, and the brokers have had time to free their IDs. */
  async settle(): Promise<unknown[]> {
    await this.fixture.pause(6_000);
    return this.runs;
  }

  #broker(at: number) {
    return this.fixture.main.options.transport!(this.fixture.network.addresses[at]!);
  }
}

function scenario(
  title: string,
  { deduplicationWindow = 0, ...cluster }: { deduplicationWindow?: number; metadataVersion?: number },
  body: (scene: Scene, fixture: ClientFixture) => Promise<void>,
): void {
  const run = async (fixture: ClientFixture): Promise<void> => {
    await fixture.admin.queues.create(queue, { partitions: 3, deduplicationWindow });
    await body(new Scene(fixture), fixture);
  };
  it(title, () => ClientFixture.run(run, { segmentBytes: 64 * 1024, maxEvents: 1_000_000, ...cluster }));
}

describe('a repeated AddJobs', () => {
  const JOBS = [
    job('plain'),
    job('id', { id: 'a' }),
    job('revision', { id: 'b', revision: 2 }),
    job('delayed', { id: 'c', delayMs: 200 }),
    job('debounced', { id: 'd', debounceMs: 200 }),
    job('debounced at once', { id: 'e', debounceMs: 0 }),
  ];
  const ALL_ADDED = JOBS.map(() => 'added');

  scenario('gets the first result after the jobs have ended and their IDs are free', {}, async (scene) => {
    scene.work();
    const concurrent = await Promise.all([0, 1, 2].map((at) => scene.add(at, JOBS, at)));
    expect(concurrent).to.deep.equal([ALL_ADDED, ALL_ADDED, ALL_ADDED]);
    await scene.settle();
    expect(await scene.add(1, JOBS, 7_000)).to.deep.equal(ALL_ADDED);
    expect(await scene.add(1, [job('other', { id: 'a' })])).to.deep.equal(['added']);
    expect(await scene.settle()).to.have.members([...JOBS.map(({ retryId }) => retryId), 'other']);
  });

  scenario('is recognized after a restart of all brokers @extended', {}, async (scene, fixture) => {
    scene.work();
    await scene.add(0, JOBS);
    await scene.settle();
    await fixture.restartBrokers();
    await fixture.pause(5_000);
    expect(await scene.add(1, JOBS, 12_000)).to.deep.equal(ALL_ADDED);
    expect(await scene.settle()).to.have.length(JOBS.length);
  });

  scenario('stays a duplicate if another job has its ID', {}, async (scene) => {
    await scene.add(0, [job('first', { id: 'a' })]);
    const second = job('second', { id: 'a' });
    expect(await scene.add(0, [second, second])).to.deep.equal(['duplicate', 'duplicate']);
    expect(await scene.add(1, [second], 10)).to.deep.equal(['duplicate']);
  });

  scenario('does not replace a later debounced job', {}, async (scene) => {
    const debounced = (name: string, id: string) => job(name, { id, debounceMs: 2_000 });
    const first = [debounced('a1', 'a'), debounced('b1', 'b'), debounced('b2', 'b')];
    expect(await scene.add(0, first)).to.deep.equal(['added', 'duplicate', 'added']);
    await scene.add(0, [debounced('a2', 'a')]);
    expect(await scene.add(1, first, 100)).to.deep.equal(['added', 'duplicate', 'added']);
    scene.work();
    expect(await scene.settle()).to.have.members(['a2', 'b2']);
  });

  scenario(
    'is refused for each job whose window is over',
    { deduplicationWindow: 60_000 },
    async (scene, fixture) => {
      await fixture.configureTopic(queue, { 'record.id.window.ms': '1000' });
      const jobs = [JOBS[0]!, JOBS[1]!, JOBS[4]!];
      await scene.add(0, jobs);
      scene.work();
      await scene.settle();
      expect(await scene.add(1, jobs, 6_000)).to.deep.equal([REFUSED, 'duplicate', REFUSED]);
      expect(await scene.add(1, jobs, 60_000)).to.deep.equal([REFUSED, REFUSED, REFUSED]);
      expect(await scene.add(1, [{}], 1)).to.deep.equal([REFUSED]);
      expect(await scene.settle()).to.have.length(3);
    },
  );

  scenario('stops waiting for a full queue when its window ends', {}, async (scene, fixture) => {
    await fixture.admin.queues.alter(queue, { maxBacklog: { jobs: 1 } });
    await scene.add(0, [job('first')]);
    await fixture.pause(1_000);
    const startMs = fixture.nowMs;
    expect(await scene.add(0, [job('late')], 109_000).catch(String)).to.contain('max_backlog');
    expect(fixture.nowMs - startMs).to.be.below(2_000);
  });

  scenario('is refused after partitions were added', {}, async (scene, fixture) => {
    await scene.add(0, JOBS.slice(0, 1));
    await fixture.configureGroup(queue, { 'share.order': 'none' });
    await fixture.admin.topics.createPartitions({ name: queue, totalCount: 5 });
    await fixture.pause(500);
    expect(await scene.add(1, JOBS.slice(0, 1), 600)).to.deep.equal([REFUSED]);
  });

  scenario(
    'relies on job IDs at metadata.version 4',
    { metadataVersion: 4, deduplicationWindow: 60_000 },
    async (scene) => {
      expect(await scene.add(0, JOBS)).to.deep.equal(ALL_ADDED);
      const repeated = ['added', 'duplicate', 'duplicate', 'duplicate', REFUSED, REFUSED];
      expect(await scene.add(1, JOBS, 100)).to.deep.equal(repeated);
    },
  );
});

describe('a repeated AddFlow', () => {
  scenario(
    'gets the first result, unless another flow has the ID',
    { deduplicationWindow: 60_000 },
    async (scene) => {
      scene.work();
      const roots = [job('unnamed'), job('named', { id: 'a' })];
      for (const root of roots) expect(await scene.addFlow(0, root)).to.equal('added');
      await scene.settle();
      for (const root of roots) expect(await scene.addFlow(1, root, 6_000)).to.equal('added');
      expect(await scene.addFlow(1, job('other', { id: 'a' }), 10)).to.equal('duplicate');
      expect(await scene.settle()).to.have.members(['child', 'child', 'unnamed', 'named']);
    },
  );

  scenario('is refused after the deduplication window', {}, async (scene) => {
    expect([await scene.addFlow(0, job('a')), await scene.addFlow(1, job('a'), 1)]).to.deep.equal([
      'added',
      REFUSED,
    ]);
  });
});
