// A worker that follows `hold_ms` stops its job before another worker gets it, whatever fails.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import type { DeliveredJobOutput, ProcessJobsResponseOutput, WorkerStart } from '@tidemark/messages';
import { ClientFixture, ResumingWorker } from '@tidemark/simulation/fixtures';

const LOCK_MS = 10_000;
const HOLD_MS = 4_500;

/** The worker has the only job, through a broker that does not lead its partition. */
async function prepare(fixture: ClientFixture, start: WorkerStart = {}) {
  const { brokers, clock, random, transport } = fixture.main.options;
  const tidemark = connect(brokers, { clock, random, transport, onError: () => undefined });
  const queue = tidemark.queue<string>('jobs', { attempts: 2, backoff: 0, partitions: 1 });
  await queue.add('a', { id: 'a', timeout: 600_000 });
  const setLock = (ms: number) =>
    fixture.configureGroup('jobs', { 'share.record.lock.duration.ms': `${ms}` });
  await setLock(LOCK_MS);
  const { leaderId } = (await fixture.admin.topics.describe('jobs')).partitions[0]!;
  const nodes = fixture.hosts.map((host, at) => ({ host, address: fixture.network.addresses[at]! }));
  const leader = nodes.find(({ host }) => host.id === leaderId)!;
  const [own, other] = nodes.filter((node) => node !== leader);
  const seen = { holdMs: 0, heardMs: fixture.nowMs, stoppedMs: Infinity, isStarted: false };
  const jobs: DeliveredJobOutput[] = [];
  const stoppedMs = (): number => Math.min(seen.stoppedMs, seen.heardMs + seen.holdMs);
  const receive = ({ started, job, lost }: ProcessJobsResponseOutput): void => {
    if (jobs.length > 0 && stoppedMs() <= fixture.nowMs) seen.stoppedMs = stoppedMs();
    if (started) Object.assign(seen, { holdMs: started.holdMs, isStarted: true });
    if (seen.isStarted) seen.heardMs = fixture.nowMs;
    if (job) jobs.push(job);
    if (lost) seen.stoppedMs = Math.min(seen.stoppedMs, fixture.nowMs);
  };
  const worker = new ResumingWorker(
    fixture.process('gateway-worker'),
    { queue: 'jobs', requestHold: true, ...start },
    receive,
  );
  const first = worker.connect(own!.address);
  await fixture.until(() => jobs.length > 0);
  let rivalMs = Infinity;
  queue.process(() => void (rivalMs = fixture.nowMs));
  return {
    own: own!,
    other: other!,
    leader,
    first,
    seen,
    jobs,
    setLock,
    resume({ address }: typeof leader, liveness = { heartbeatIntervalMs: 500 }) {
      seen.isStarted = false;
      return worker.connect(address, { ...worker.nextStart(), liveness });
    },
    async expectStoppedFirst(): Promise<void> {
      await fixture.until(() => rivalMs < Infinity);
      expect(stoppedMs()).to.be.below(rivalMs);
    },
    async expectCompletion(): Promise<void> {
      await fixture.pause(2 * LOCK_MS);
      expect(stoppedMs()).to.be.above(fixture.nowMs);
      worker.finish(jobs[0]!);
      await fixture.until(() => worker.unconfirmedCount === 0);
      expect(await queue.find('a')).to.include({ state: 'completed', attempts: 1 });
      expect(rivalMs).to.equal(Infinity);
    },
  };
}

function scenario(
  title: string,
  body: (scene: Awaited<ReturnType<typeof prepare>>, fixture: ClientFixture) => Promise<void>,
  start?: WorkerStart,
): void {
  const run = async (fixture: ClientFixture) => body(await prepare(fixture, start), fixture);
  it(title, () => ClientFixture.run(run, { maxEvents: 2_000_000 }));
}

describe('a worker with a hold', () => {
  scenario('keeps a long job, also without frequent heartbeats of its own choice', async (scene) => {
    expect([scene.seen.holdMs, scene.jobs[0]!.timeoutMs]).to.deep.equal([HOLD_MS, 600_000]);
    await scene.expectCompletion();
  });

  for (const end of ['end', 'stop'] as const)
    scenario(
      `keeps its job and attempt when its broker, the leader, ${end === 'end' ? 'crashes' : 'stops'} @extended`,
      async (scene, fixture) => {
        const second = scene.resume(scene.leader);
        await fixture.pause(1_000);
        scene.leader.host[end]('kill');
        await second.ended;
        scene.resume(scene.other);
        await scene.expectCompletion();
      },
    );

  scenario(
    'stops first if its stream breaks',
    async (scene, fixture) => {
      await fixture.pause(2_000);
      scene.first.stream.cancel();
      await scene.expectStoppedFirst();
    },
    { resumeTimeoutMs: 2_000 },
  );

  scenario('stops first if only its broker can send @extended', (scene) => scene.expectStoppedFirst(), {
    liveness: { clientTimeoutMs: 1_000 },
    resumeTimeoutMs: 1_000,
  });

  for (const afterMs of [0, 3_500, 8_000])
    scenario(
      `stops first if its broker crashes ${afterMs} ms after losing the leader @extended`,
      async (scene, fixture) => {
        fixture.network.cutForwarding(scene.own.address, scene.leader.address);
        await fixture.pause(afterMs);
        scene.own.host.end('kill');
        await scene.expectStoppedFirst();
      },
    );

  scenario(
    'stops first if it resumes on a broker that cannot reach the leader @extended',
    async (scene, fixture) => {
      scene.first.stream.cancel();
      await fixture.pause(HOLD_MS - 1_500);
      fixture.network.cutForwarding(scene.other.address, scene.leader.address);
      scene.resume(scene.other);
      await scene.expectStoppedFirst();
      expect(scene.seen.isStarted).to.equal(true);
    },
  );

  scenario('resumes with a shorter hold when the lock duration is lowered @extended', async (scene) => {
    await scene.setLock(2_000);
    expect(await scene.first.ended).to.equal('NETWORK_EXCEPTION');
    scene.resume(scene.own);
    await scene.expectCompletion();
    expect(scene.seen.holdMs).to.equal(900);
  });
});

describe('a worker that asks for no hold', () => {
  scenario(
    'gets none, and keeps its stream when the lock duration is lowered',
    async (scene, fixture) => {
      await scene.setLock(2_000);
      expect([
        scene.seen.holdMs,
        await Promise.race([scene.first.ended, fixture.pause(1_000)]),
      ]).to.deep.equal([0, undefined]);
    },
    { requestHold: false },
  );
});
