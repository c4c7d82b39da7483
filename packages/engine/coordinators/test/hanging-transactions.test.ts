import { expect } from 'chai';
import { HangingTransactions } from '@tidemark/coordinators';
import {
  failure,
  TRANSACTIONS_TOPIC,
  type BrokerId,
  type Failure,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicName,
} from '@tidemark/core';
import type { TransactionMarker } from '@tidemark/replica';
import { SimClock } from '@tidemark/simulation';

const SELF = 1 as BrokerId;
const OPEN = { currentTxnFirstOffset: 10, epoch: 3 };

/**
 * Aborts the transaction of producer 7 in orders-0. Broker 1 leads it and coordinates one partition, `other`
 * coordinates the second one.
 */
async function abort(other: number, released: Failure | undefined): Promise<readonly [string, number]> {
  const clock = new SimClock();
  const markers: TransactionMarker[] = [];
  const topics: Readonly<Record<string, unknown>> = {
    [TRANSACTIONS_TOPIC]: { partitions: [{ leader: SELF }, { leader: other }] },
    orders: { id: 'id' },
  };
  const hanging = new HangingTransactions({
    self: SELF,
    clock,
    requests: {
      call: () => Promise.resolve(failure('NETWORK_EXCEPTION')),
      serve: () => undefined,
    },
    image: () => ({ topicByName: (name: string) => topics[name] }) as never,
    coordinator: { release: () => Promise.resolve(released) },
    partitions: {
      partition: () => ({ checkLeader: () => undefined, log: { producers: { get: () => OPEN } } }) as never,
      appendMarker: (_partition, marker) => {
        markers.push(marker);
        return Promise.resolve(undefined);
      },
    },
  });
  const producer = { producerId: 7 as ProducerId, producerEpoch: 3 as ProducerEpoch, coordinatorEpoch: 0 };
  const topicPartition = { topic: 'orders' as TopicName, partition: 0 as PartitionIndex };
  const failed = await clock.settle(hanging.abort({ ...producer, ...topicPartition }, 100));
  return [failed?.error ?? 'ok', markers.length];
}

describe('HangingTransactions', () => {
  it('writes a marker only after every coordinator has responded that it cannot end the transaction', async () => {
    expect(await abort(SELF, undefined)).to.deep.equal(['ok', 1]);
    expect(await abort(2, undefined), 'broker 2 does not answer').to.deep.equal(['NETWORK_EXCEPTION', 0]);
    expect(await abort(-1, undefined), 'no leader').to.deep.equal(['COORDINATOR_NOT_AVAILABLE', 0]);
    expect(await abort(SELF, failure('CONCURRENT_TRANSACTIONS')), 'not complete in time').to.deep.equal([
      ...['CONCURRENT_TRANSACTIONS', 0],
    ]);
  });
});
