// Kafka clients of a node whose scheduler has no time left, on a clock and in turns that the test controls.

import { mock } from 'node:test';
import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';
import { until } from '../../../../test/eventually.ts';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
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
});
