// Kafka clients of a node whose scheduler has no time left, on a clock and in turns that the test controls.

import { expect } from 'chai';
import type { BrokerContext } from '@tidemark/api';
import { TURN_MS, WorkScheduler } from '@tidemark/async';
import type { Clock } from '@tidemark/core';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';
import { until } from '../../../../test/eventually.ts';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as apis from '../src/generated/apis.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';

describe('a Kafka client of an overloaded node', () => {
  let broker: TestBroker;
  let context: BrokerContext;

  before(async () => {
    ({ broker, context } = await startWithContext());
  });

  after(() => broker.stop());

  it('waits with one request at a time, and gets a throttle time unless the request is urgent', async () => {
    let nowMs = 0;
    const loop = new ManualLoop();
    const scheduler = new WorkScheduler({ monotonicMs: () => nowMs } as Clock, loop);
    const reader = await KafkaClient.connect({ ...context, scheduler });
    const member = await KafkaClient.connect({ ...context, scheduler });
    try {
      scheduler.prepay(TURN_MS);
      const read = [1, 2].map(() => reader.send(apis.metadata, 9, { topics: [] }));
      const beat = member.send(apis.heartbeat, 4, { groupId: 'g', memberId: 'm', generationId: 1 });
      await until(() => scheduler.waitingCount === 2);
      nowMs += 1_500;
      let responses: { readonly throttleTimeMs?: number | undefined }[] | undefined;
      void Promise.all([...read, beat]).then((all) => (responses = all));
      await until(() => {
        for (const step of loop.callbacks()) step();
        return responses !== undefined;
      });
      expect(responses!.map(({ throttleTimeMs }) => throttleTimeMs)).to.deep.equal([1_500, 0, 0]);
    } finally {
      reader.close();
      member.close();
    }
  });
});
