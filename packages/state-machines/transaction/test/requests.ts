// Requests of a producer in tests.

import type { PartitionIndex, ProducerEpoch, ProducerId } from '@tidemark/core';
import type { ClientTransactionVersion, ProducerIdAndEpoch } from '@tidemark/transaction';
import { FIRST_PRODUCER_ID } from './coordinator.ts';

export const producer = (producerEpoch: number, producerId = FIRST_PRODUCER_ID): ProducerIdAndEpoch => ({
  producerId: producerId as ProducerId,
  producerEpoch: producerEpoch as ProducerEpoch,
});

export const init = (expected?: ProducerIdAndEpoch, timeoutMs = 60_000, keepPrepared = false) =>
  ({ type: 'initProducerId', timeoutMs, expected, keepPrepared }) as const;

export const add = (by: ProducerIdAndEpoch, partition = 0, clientVersion: ClientTransactionVersion = 2) =>
  ({
    type: 'addPartitions',
    ...by,
    clientVersion,
    partitions: [{ topic: 'orders', partition: partition as PartitionIndex }],
  }) as const;

export const verify = (by: ProducerIdAndEpoch, partition = 0) =>
  ({
    type: 'verifyPartitions',
    ...by,
    partitions: [{ topic: 'orders', partition: partition as PartitionIndex }],
  }) as const;

export const prepare = (by: ProducerIdAndEpoch) => ({ type: 'prepareTransaction', ...by }) as const;

export const end = (
  by: ProducerIdAndEpoch,
  outcome: 'abort' | 'commit',
  clientVersion: ClientTransactionVersion = 2,
) => ({ type: 'endTransaction', ...by, commit: outcome === 'commit', clientVersion }) as const;
