// Kafka clients of a node whose scheduler has no time left, on a clock and in turns that the test controls.

import { mock } from 'node:test';
import { expect } from 'chai';
import { ANONYMOUS_CALLER, ownerOf, type BrokerContext } from '@tidemark/api';
import { TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';
import { until } from '../../../../test/eventually.ts';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
import { MAX_COUNTED_MS, MIN_LIMIT, TransactionLimits } from '../src/server/transaction-limits.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

interface Throttled {
  readonly throttleTimeMs?: number | undefined;
}

describe('a Kafka client of an overloaded node', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let nowMs: number;
  let loop: ManualLoop;
  let scheduler: WorkScheduler;
  let reader: KafkaClient;
  let member: KafkaClient;

  before(async () => {
    ({ broker, context } = await startWithContext());
  });

  after(() => broker.stop());

  beforeEach(async () => {
    [nowMs, loop] = [0, new ManualLoop()];
    scheduler = new WorkScheduler({ monotonicMs: () => nowMs } as Clock, loop);
    reader = await KafkaClient.connect({ ...context, scheduler });
    member = await KafkaClient.connect({ ...context, scheduler });
  });

  afterEach(() => {
    reader.close();
    member.close();
  });

  const describeCluster = (client: KafkaClient) => client.send(apis.metadata, 9, { topics: [] });
  const beat = () => member.send(apis.heartbeat, 4, { groupId: 'g', memberId: 'm', generationId: 1 });

  /** Lets both clients wait for 1.5 s, and returns the throttle times of the responses. */
  async function throttleTimesOf(send: () => Promise<Throttled>[]): Promise<unknown[]> {
    scheduler.prepay(TURN_MS);
    let responses: Throttled[] | undefined;
    void Promise.all(send()).then((all) => (responses = all));
    await until(() => scheduler.waitingCount === 2);
    nowMs += 1_500;
    await until(() => {
      for (const step of loop.callbacks()) step();
      return responses !== undefined;
    });
    return responses!.map(({ throttleTimeMs }) => throttleTimeMs);
  }

  it('waits with one request at a time, and gets a throttle time unless the request is urgent', async () => {
    const times = await throttleTimesOf(() => [describeCluster(reader), describeCluster(reader), beat()]);
    expect(times).to.deep.equal([1_500, 0, 0]);
  });

  it('is not held back on the connection that carries its heartbeats', async () => {
    await beat();
    expect(await throttleTimesOf(() => [reader, member].map(describeCluster))).to.deep.equal([1_500, 0]);
  });

  it('gains nothing for its records from a heartbeat', async () => {
    await beat();
    const fetch = () => member.send(apis.fetch, 11, { maxWaitMs: 0, minBytes: 0, topics: [] });
    expect(await throttleTimesOf(() => [describeCluster(reader), fetch()])).to.deep.equal([1_500, 1_500]);
  });

  it('keeps the priority of a request that it has given up, which must not follow its retry', async () => {
    scheduler.prepay(TURN_MS);
    beat().catch(() => undefined);
    await until(() => scheduler.waitingCount === 1);
    const enqueue = mock.method(scheduler, 'enqueue');
    member.close();
    await until(() => enqueue.mock.callCount() > 0);
    expect(enqueue.mock.calls[0]!.arguments[1]).to.equal('urgent');
  });

  it('waits with a transactional write while its owner is at the limit, and then gets a throttle time', async () => {
    const clock = new ManualClock();
    const limits = new TransactionLimits(clock);
    const producer = await KafkaClient.connect({ ...context, scheduler }, ANONYMOUS_CALLER, limits);
    const write = () =>
      producer.send(apis.produce, 12, {
        transactionalId: 'payments',
        acks: -1,
        timeoutMs: 1_000,
        topicData: [],
      });
    const startOther = () => limits.start(ownerOf(ANONYMOUS_CALLER), () => undefined);
    await write();
    // The event loop is late during one request, and later ones fill the lowered limit.
    startOther();
    clock.stall(MAX_COUNTED_MS);
    const others = Array.from({ length: MIN_LIMIT }, startOther);
    await clock.advance(0);
    await describeCluster(producer);

    const start = mock.method(limits, 'start');
    let response: Throttled | undefined;
    void write().then((each) => (response = each));
    await until(() => start.mock.callCount() > 0);
    clock.stall(1_500);
    expect(scheduler.waitingCount).to.equal(0);
    others[0]!();
    await until(() => {
      for (const step of loop.callbacks()) step();
      return response !== undefined;
    });
    producer.close();
    expect(response!.throttleTimeMs).to.equal(1_500);
    expect(startOther(), 'the place of the finished write').to.not.equal(undefined);
  });
});
