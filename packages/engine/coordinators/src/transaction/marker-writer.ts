// Writes the outcome of transactions to their partitions, on any broker.
//
// Contract: `write` resolves with true when the marker is committed or the partition no longer exists, and
// retries every error until then. It resolves with false when `sleeper` is closed, because another
// coordinator continues.

import { BACKOFF, retryUntilDone, type Sleeper } from '@tidemark/async';
import { byteString, integer, struct, topicName, uuid, type FieldCodec } from '@tidemark/codec';
import {
  MAX_INT32,
  type Failure,
  isFailure,
  OFFSETS_TOPIC,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
  type TopicId,
  type TopicPartition,
} from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  batchedCalls,
  encodeParticipants,
  type BrokerCalls,
  type CallContext,
  type TransactionMarker,
  type TransactionPartition,
  type TransactionPartitions,
} from '@tidemark/replica';
import { unlessLeaderReplaced } from './replaced-leader.ts';

export interface MarkerWriterOptions extends CallContext {
  /** Resolves when `image` contains everything that was committed at the time of the call. */
  readonly readBarrier: () => Promise<unknown>;
  readonly partitions: Pick<TransactionPartitions, 'appendMarker'>;
  /** Makes the offsets of a transaction visible or drops them, in one partition of `__consumer_offsets`. */
  readonly endOffsets: (partition: PartitionIndex, marker: TransactionMarker) => Promise<Failure | undefined>;
  /** Called when an error is retried, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
}

interface MarkerRequest extends TransactionPartition {
  readonly marker: TransactionMarker;
}

const TIMEOUT_MS = 10_000;
/** A marker takes 50 to 200 µs, and a transaction can have thousands of partitions. */
const MARKERS_PER_TURN = 64;

const markerFields = struct<Omit<TransactionMarker, 'committed' | 'participants'>>({
  producerId: integer<ProducerId>(Number.MAX_SAFE_INTEGER),
  producerEpoch: integer<ProducerEpoch>(2 ** 15 - 1),
  coordinatorEpoch: integer<number>(MAX_INT32),
  transactionVersion: integer<0 | 1 | 2>(2),
});

/**
 * Wire codes for the outcome of a transaction. `commitWithParticipants` is sent only for tiered partitions,
 * and all nodes of a cluster with tiered topics can decode it.
 */
const OUTCOMES = { abort: 0, commit: 1, commitWithParticipants: 2 } as const;

const markerCodec: FieldCodec<TransactionMarker> = {
  write: (writer, marker) => {
    const { committed, participants } = marker;
    markerFields.write(writer, marker);
    if (participants === undefined) writer.byte(committed ? OUTCOMES.commit : OUTCOMES.abort);
    else {
      writer.byte(OUTCOMES.commitWithParticipants);
      byteString.write(writer, participants);
    }
  },
  read: (reader) => {
    const fields = markerFields.read(reader);
    const outcome = reader.unsigned(OUTCOMES.commitWithParticipants);
    if (outcome !== OUTCOMES.commitWithParticipants)
      return { ...fields, committed: outcome === OUTCOMES.commit };
    return { ...fields, committed: true, participants: Uint8Array.from(byteString.read(reader)) };
  },
};

const codec = struct<MarkerRequest>({
  topic: topicName,
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  marker: markerCodec,
});

export class MarkerWriter {
  readonly #options: MarkerWriterOptions;
  readonly #calls: BrokerCalls<MarkerRequest, undefined>;

  constructor(options: MarkerWriterOptions) {
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.transactionMarkers,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch, timeoutMs) => Promise.all(batch.map((each) => this.#append(each, timeoutMs))),
    });
  }

  /** Writes the marker to all partitions of a transaction, whose outcome was decided at `decidedMs`. */
  async writeAll(
    partitions: readonly TopicPartition[],
    marker: TransactionMarker,
    decidedMs: number,
    sleeper: Sleeper,
  ): Promise<boolean> {
    const image = this.#options.image();
    const isTiered = ({ topic }: TopicPartition): boolean => {
      const id = image.topicByName(topic)?.id;
      return id !== undefined && image.remoteTopic(id) !== undefined;
    };
    const detailed =
      marker.committed && image.usesObjectStore && partitions.some(isTiered)
        ? { ...marker, participants: encodeParticipants(image, partitions, decidedMs) }
        : undefined;
    const writes: Promise<boolean>[] = [];
    for (const each of partitions) {
      if (writes.length > 0 && writes.length % MARKERS_PER_TURN === 0) await sleeper.sleep(0);
      writes.push(this.write(each, detailed !== undefined && isTiered(each) ? detailed : marker, sleeper));
    }
    return !(await Promise.all(writes)).includes(false);
  }

  write(topicPartition: TopicPartition, marker: TransactionMarker, sleeper: Sleeper): Promise<boolean> {
    const { image, onError, readBarrier } = this.#options;
    const { partition } = topicPartition;
    let isImageCurrent = false;
    return retryUntilDone(sleeper, BACKOFF.background, async (isPersistent) => {
      const topic = image().topicByName(topicPartition.topic);
      if (topic?.partitions[partition] === undefined) {
        // The partition may be new instead of deleted: a broker with newer metadata may have added it to the
        // transaction. Skip it only if it is still missing after a read barrier.
        if (isImageCurrent) return true;
        isImageCurrent = !isFailure(await readBarrier());
      } else {
        const request = { topic: topic.name, topicId: topic.id, partition, marker };
        const call = this.#calls.callLeader(topic, partition, request);
        const failed = await (marker.transactionVersion === 2
          ? unlessLeaderReplaced(this.#options, topic.name, partition, call)
          : call);
        // INVALID_PRODUCER_EPOCH counts as success. The producer has begun a later transaction in the
        // partition, so this marker was already written.
        if (failed === undefined || failed.error === 'INVALID_PRODUCER_EPOCH') return true;
        if (isPersistent) {
          onError(failed, `ending a transaction in ${topicPartition.topic}-${topicPartition.partition}`);
        }
      }
      return false;
    });
  }

  #append({ marker, ...partition }: MarkerRequest, timeoutMs: number): Promise<Failure | undefined> {
    const { partitions, endOffsets } = this.#options;
    return partition.topic === OFFSETS_TOPIC
      ? endOffsets(partition.partition, marker)
      : partitions.appendMarker(partition, marker, timeoutMs);
  }
}
