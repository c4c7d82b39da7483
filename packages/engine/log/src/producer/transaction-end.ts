// Applies the marker in a control batch to the producer state. Contract: the same for appends, replication,
// recovery and truncation, so that all replicas have the same open and aborted transactions.

import {
  batchEndTxnMarker,
  batchMaxTimestamp,
  batchProducerEpoch,
  batchProducerId,
  batchRecordCount,
} from '@tidemark/record';
import type { ProducerState } from './producer-state.ts';
import type { AbortedTransaction } from '../indexes/aborted-transaction.ts';

/**
 * The marker is at `at` in `bytes` and has the given offset. Returns the transaction that it aborts, if any.
 */
export function endTransaction(
  producers: ProducerState,
  bytes: Uint8Array,
  at: number,
  offset: number,
  writtenOffset: number,
): AbortedTransaction | undefined {
  const producerId = batchProducerId(bytes, at);
  const marker = batchEndTxnMarker(bytes, at);
  // Ignore control records that are not transaction markers. An empty control batch is still applied:
  // compaction has removed its marker record, but its header carries the producer epoch.
  if (producerId < 0 || (marker === undefined && batchRecordCount(bytes, at) > 0)) return undefined;
  const ended = producers.end(
    {
      producerId,
      producerEpoch: batchProducerEpoch(bytes, at),
      coordinatorEpoch: marker?.coordinatorEpoch ?? -1,
    },
    offset,
    batchMaxTimestamp(bytes, at),
    writtenOffset,
  );
  return marker?.type === 'abort' ? ended : undefined;
}
