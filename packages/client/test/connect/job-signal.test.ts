// A job's signal is aborted before another worker gets the job, and a handler can throw anything.
import { expect } from 'chai';
import { Producer, ShareConsumer, type ShareRecord, type ShareConsumerOptions } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';

const LOCK_MS = 8_000;
type AnyJob = ShareRecord<Uint8Array, Uint8Array>;

async function prepare(fixture: ClientFixture, count = 1): Promise<void> {
  await fixture.admin.topics.create({ name: 'jobs', partitions: 1 });
  await fixture.configureGroup('workers', {
    'share.auto.offset.reset': 'earliest',
    'share.record.lock.duration.ms': `${LOCK_MS}`,
  });
  const producer = new Producer(fixture.main.options);
  for (let at = 0; at < count; at++) await producer.send({ topic: 'jobs', value: `${at}` });
}

function worker(
  fixture: ClientFixture,
  name: string,
  options: Partial<ShareConsumerOptions> = {},
): ShareConsumer {
  const ignore = (): void => undefined;
  return new ShareConsumer({
    ...fixture.process(name).options,
    groupId: 'workers',
    topics: ['jobs'],
    onError: ignore,
    onLate: ignore,
    ...options,
  });
}

async function take(consumer: ShareConsumer): Promise<AnyJob> {
  const { value } = await consumer.records().next();
  return value!;
}

/** Does not read `aborted`, which would check the lock. */
function abortsOf({ signal }: AnyJob): readonly string[] {
  const reasons: string[] = [];
  signal.addEventListener('abort', () => reasons.push(String(signal.reason)));
  return reasons;
}

describe('the signal of a job @extended', () => {
  it('is not aborted while the lock is renewed, or by accept', () =>
    ClientFixture.run(async (fixture) => {
      await prepare(fixture);
      const job = await take(worker(fixture, 'first'));
      await fixture.pause(2 * LOCK_MS);
      expect(await job.accept()).to.equal(true);
      await fixture.pause(LOCK_MS);
      expect(job.signal.aborted).to.equal(false);
    }));

  it('is aborted when close stops waiting, and the handler that then returns has not completed the job', () =>
    ClientFixture.run(async (fixture) => {
      await prepare(fixture);
      const first = worker(fixture, 'first');
      let reasons: readonly string[] | undefined;
      const running = first.run((job) => {
        reasons = abortsOf(job);
        return new Promise<unknown>((resolve) => job.signal.addEventListener('abort', resolve));
      });
      await fixture.until(() => reasons);
      await first.close({ timeoutMs: 1_000 });
      await running;
      expect(reasons!.join()).to.contain('the consumer was closed');
      expect((await take(worker(fixture, 'second'))).deliveryCount).to.equal(1);
    }));

  it('is aborted before the lock expires if the worker has no contact', () =>
    ClientFixture.run(async (fixture) => {
      await prepare(fixture);
      const reasons = abortsOf(await take(worker(fixture, 'first')));
      fixture.isolate('first');
      await take(worker(fixture, 'second'));
      expect(reasons.join()).to.contain('could not be renewed in time');
    }));

  it('is aborted when the worker hears that the group has removed it', () =>
    ClientFixture.run(async (fixture) => {
      await prepare(fixture);
      await fixture.configureGroup('workers', { 'share.record.lock.duration.ms': '60000' });
      const reasons = abortsOf(await take(worker(fixture, 'first')));
      fixture.isolate('first');
      await fixture.pause(5_000);
      fixture.network.heal();
      await fixture.pause(5_000);
      expect(reasons.join()).to.contain('the group has removed this consumer');
    }));

  it('is up to date after the event loop was blocked', () =>
    ClientFixture.run(async (fixture) => {
      await prepare(fixture, 2);
      const { clock } = fixture.process('clock');
      let blockedMs = 0;
      const first = worker(fixture, 'first', {
        clock: {
          wallMs: () => clock.wallMs(),
          monotonicMs: () => clock.monotonicMs() + blockedMs,
          setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
        },
      });
      const [{ signal: one }, { signal: other }] = [await take(first), await take(first)];
      blockedMs = LOCK_MS;
      expect(one.aborted).to.equal(true);
      expect(() => other.throwIfAborted()).to.throw('blocked the event loop');
    }));
});

describe('the reason of a failed job @extended', () => {
  it('can be any value', () =>
    ClientFixture.run(async (fixture) => {
      const odd: readonly unknown[] = [
        Object.assign(new Error(), { message: { email: 'is missing' } }),
        Object.create(null),
        Symbol('odd'),
        Object.defineProperty(new Error(), 'message', { get: (): never => expect.fail() }),
      ];
      await prepare(fixture, odd.length);
      await fixture.admin.topics.create({ name: 'dead' });
      await fixture.configureGroup('workers', { 'errors.deadletterqueue.topic.name': 'dead' });
      void worker(fixture, 'first').run((job) => {
        const thrown = odd[job.record.offset];
        if (job.deliveryCount === 1) throw thrown;
        return job.deliveryCount === 2
          ? job.fail({ reason: thrown as string })
          : job.reject({ reason: thrown as string });
      });
      await fixture.pause(2_000);
      const messages = (await fixture.records('dead')).map((record) =>
        Buffer.from(record.header('__dlq.errors.message')!).toString(),
      );
      expect(messages).to.have.length(odd.length);
      expect(messages.join()).to.contain("{ email: 'is missing' }");
    }));
});
