// Appends due records to their topics, on any broker.
//
// Contract: the batch has a producer ID and sequence, so a repeated call changes nothing. UNKNOWN_TOPIC_ID means that the topic was deleted.

import {
  byteString,
  failure,
  integer,
  isFailure,
  struct,
  uuid,
  type BrokerId,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { Destination } from '@tidemark/schedule';
import { batchedCalls, type BrokerCalls, type CallContext } from '../calls/index.ts';
import { requestKinds } from '../leader-requests.ts';
import type { ReplicaManager } from '../replica-manager.ts';

export interface DeliveryWriterOptions extends CallContext {
  /** Resolves when `image` contains everything that was committed at the time of the call. */
  readonly readBarrier: () => Promise<unknown>;
  readonly replicas: Pick<ReplicaManager, 'appendAccepted'>;
}

interface DeliveryMessage extends Destination {
  readonly bytes: Uint8Array;
}

const TIMEOUT_MS = 10_000;

const codec = struct<DeliveryMessage>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(2 ** 31 - 1),
  bytes: byteString,
});

export class DeliveryWriter {
  readonly #options: DeliveryWriterOptions;
  readonly #calls: BrokerCalls<DeliveryMessage, undefined>;

  constructor(options: DeliveryWriterOptions) {
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.scheduledRecords,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch, timeoutMs) => Promise.all(batch.map((each) => this.#append(each, timeoutMs))),
    });
  }

  /** Resolves with undefined when the batch is committed. `read` returns the batch, and is only called if the partition has a leader. */
  async append(
    destination: Destination,
    read: () => Promise<Uint8Array | Failure>,
  ): Promise<Failure | undefined> {
    const { image, readBarrier } = this.#options;
    const { topicId, partition } = destination;
    if (image().topicById(topicId) === undefined) {
      const failed = await readBarrier();
      if (isFailure(failed)) return failed;
    }
    const found = image().topicById(topicId);
    if (found === undefined) return failure('UNKNOWN_TOPIC_ID');
    const leader = (found.partitions[partition]?.leader ?? -1) as BrokerId;
    if (leader < 0) return failure('LEADER_NOT_AVAILABLE', `${found.name}-${partition} has no leader`);
    const bytes = await read();
    if (isFailure(bytes)) return bytes;
    const failed = await this.#calls.call(leader, { ...destination, bytes });
    // The metadata of that broker is older.
    return failed?.error === 'UNKNOWN_TOPIC_ID' ? failure('LEADER_NOT_AVAILABLE', failed.message) : failed;
  }

  #append({ topicId, partition, bytes }: DeliveryMessage, timeoutMs: number): Promise<Failure | undefined> {
    const address = { topic: undefined, topicId, partition };
    // The log modifies the bytes, and the caller may send them again.
    return this.#options.replicas.appendAccepted(address, bytes.slice(), timeoutMs);
  }
}
