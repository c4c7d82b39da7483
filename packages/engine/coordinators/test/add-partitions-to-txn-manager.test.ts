import { expect } from 'chai';
import { AddPartitionsToTxnManager } from '@tidemark/coordinators';
import {
  failure,
  TRANSACTIONS_TOPIC,
  type BrokerId,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';

const SELF = 1 as BrokerId;

describe('AddPartitionsToTxnManager', () => {
  it('continues soon after the markers of the previous transaction are written', async () => {
    const clock = new SimClock();
    const startMs = clock.monotonicMs();
    const markersMs = 5;
    const respond = () =>
      clock.monotonicMs() - startMs < markersMs ? failure('CONCURRENT_TRANSACTIONS') : { ok: true };
    const topic = { partitions: [{ leader: SELF }] };
    const gate = new AddPartitionsToTxnManager({
      self: SELF,
      clock,
      requests: {
        call: () => Promise.reject(new Error('the coordinator is on this broker')),
        serve: () => undefined,
      },
      image: () =>
        ({ topicByName: (name: string) => (name === TRANSACTIONS_TOPIC ? topic : undefined) }) as never,
      coordinator: {
        send: () => ({ response: Promise.resolve(respond()), cancel: () => undefined }) as never,
      },
    });
    const joined = gate.request({
      transactionalId: 'copy',
      producerId: 7 as ProducerId,
      producerEpoch: 1 as ProducerEpoch,
      topic: 'orders',
      partition: 0 as PartitionIndex,
      isAdded: true,
    });
    expect(await clock.settle(joined)).to.equal(undefined);
    expect(clock.monotonicMs() - startMs).to.be.within(markersMs, 2 * markersMs);
    gate.close();
  });
});
