// What readers get under a `consumer_byte_rate`, on simulated time.
import { expect } from 'chai';
import { ShareConsumer } from '@tidemark/client';
import { quotaKey, type AccessImage } from '@tidemark/controller';
import { logService, recordService } from '@tidemark/grpc';
import { SimClock } from '@tidemark/simulation';
import { callerScenario, type PlainCaller } from '@tidemark/simulation/fixtures';
import { ANONYMOUS_CALLER } from '../src/access/caller.ts';
import { ClientConnection } from '../src/connections/client-connection.ts';
import { ClientQuotas } from '../src/quotas/client-quotas.ts';
import { FetchQuota } from '../src/quotas/fetch-quota.ts';
import { ReadQuota } from '../src/quotas/read-quota.ts';
import type { ApiCall } from '../src/request.ts';

const RATE = 2_000;

/** Writes a minute of the quota, in batches of about half a second. */
async function fillAndLimit(ann: PlainCaller): Promise<void> {
  const { fixture, process } = ann;
  for (let count = 0; count < 120; count++) await ann.produce('in', 'x'.repeat(450));
  await fixture.admin.security.alterQuotas({ user: process.name }, { consumer_byte_rate: RATE });
  await fixture.pause(1_000);
}

describe('a Fetch under a consumer quota', () => {
  let clock: SimClock;
  let quotas: ClientQuotas;
  beforeEach(() => {
    const values = new Map([['consumer_byte_rate', RATE]]);
    const access = {
      quotas: new Map([[quotaKey({ user: '' }), { values }]]),
      namespaces: new Map(),
      namespaceUsers: new Map(),
    };
    clock = new SimClock();
    quotas = new ClientQuotas(clock, () => access as unknown as AccessImage, {
      throttled: () => undefined,
    } as never);
  });

  const pause = (ms: number) => new Promise<void>((resolve) => void clock.setTimer(ms, resolve));

  /** Returns a function that fetches from an endless backlog. A read takes 1 ms. */
  function connect(batchBytes = 100) {
    const caller = { ...ANONYMOUS_CALLER, connection: new ClientConnection('1', 1, {} as never, 0) };
    return async () => {
      const startedMs = clock.monotonicMs();
      const call = { caller, isClosed: false } as ApiCall;
      const quota = new FetchQuota(new ReadQuota(quotas.of(caller)), clock, call);
      await quota.hold(500);
      const maxBytes = quota.admit();
      await pause(1);
      const read = maxBytes === 0 ? 0 : Math.max(batchBytes, maxBytes);
      const bytes = quota.maySend(read) ? read : 0;
      return { bytes, throttleMs: quota.sent(bytes), tookMs: clock.monotonicMs() - startedMs };
    };
  }

  it('is answered at once without records, and is held only if it ignores the throttle time', async () => {
    const [first, second] = [connect(), connect()];
    expect(await clock.settle(first())).to.deep.equal({ bytes: 10 * RATE, throttleMs: 9_000, tookMs: 1 });
    expect(await clock.settle(second())).to.include({ bytes: 0, tookMs: 1 });
    expect(await clock.settle(second())).to.include({ bytes: 0, tookMs: 501 });
  });

  it('gets a batch that is larger than the quota, and a throttle time of at most 10 s', async () => {
    const fetch = connect(60 * RATE);
    expect(await clock.settle(fetch())).to.include({ bytes: 60 * RATE, throttleMs: 10_000 });
    await clock.advance(50_000);
    expect(await clock.settle(fetch())).to.include({ bytes: 0 });
  });

  it('shares the quota evenly, also with clients that ask again without a pause', async () => {
    const read = async (isPatient: boolean) => {
      const fetch = connect();
      let [total, lastMs, longestGapMs] = [0, 0, 0];
      while (clock.monotonicMs() < 300_000) {
        const { bytes, throttleMs } = await fetch();
        total += bytes;
        longestGapMs = Math.max(longestGapMs, clock.monotonicMs() - lastMs);
        if (bytes > 0) lastMs = clock.monotonicMs();
        // A response takes some time to reach its client.
        if (isPatient) await pause(throttleMs + 20);
      }
      return { total, longestGapMs };
    };
    const readers = await clock.settle(Promise.all([false, false, true, true].map(read)));
    expect(readers.reduce((sum, { total }) => sum + total, 0) / RATE).to.be.within(295, 310);
    for (const { total, longestGapMs } of readers) {
      expect(total / RATE).to.be.within(60, 90);
      expect(longestGapMs).to.be.below(15_000);
    }
  });
});

describe('readers under a consumer quota', () => {
  callerScenario('get small pushes without long pauses on a fetch stream @extended', async (ann, fixture) => {
    await fillAndLimit(ann);
    const { leaderId } = (await fixture.admin.topics.describe('in')).partitions[0]!;
    const transport = ann.process.options.transport!(fixture.network.addresses[leaderId - 1]!);
    const stream = transport.stream(logService.FetchStream);
    const timesMs = [fixture.nowMs];
    stream.on('error', () => undefined);
    stream.on('data', () => timesMs.push(fixture.nowMs));
    stream.write({ add: [{ topic: 'in', partition: 0, fetchOffset: 0 }], creditBytes: 1e9 });
    await fixture.pause(10_000);
    stream.cancel();
    expect(timesMs.length).to.be.within(9, 14);
  });

  callerScenario('get a second of the quota from a ShareFetch @extended', async (ann, fixture) => {
    await fixture.configureGroup('workers', { 'share.auto.offset.reset': 'earliest' });
    await fillAndLimit(ann);
    const consumer = new ShareConsumer({ ...ann.process.options, groupId: 'workers', topics: ['in'] });
    const offsets: number[] = [];
    const running = consumer.run(({ record }) => void offsets.push(record.offset));
    await fixture.until(() => offsets.length);
    await fixture.pause(10_000);
    await consumer.close();
    await running;
    expect(offsets.length).to.be.within(19, 27);
  });

  callerScenario('get their records evenly from ReadRecords @extended', async (ann, fixture) => {
    await fillAndLimit(ann);
    const { responses, stream } = ann.open(recordService.ReadRecords, {
      topic: 'in',
      start: { earliest: {} },
    });
    const count = (): number =>
      responses.reduce((sum, { records }) => sum + (records?.records.length ?? 0), 0);
    for (let round = 0, before = 0; round < 3; round++, before = count()) {
      await fixture.pause(4_000);
      expect(count() - before).to.be.within(4, 16);
    }
    stream.cancel();
  });
});
