// Writes the dead letters of share groups to their topics, on any broker.
//
// Contract: retries until a dead letter is stored, because its record is not delivered again. After a crash, some can be written twice.

import {
  byteString,
  failure,
  integer,
  isFailure,
  struct,
  topicName,
  type BrokerId,
  type ErrorName,
  type Failure,
  type Offset,
  type PartitionIndex,
  type TopicName,
} from '@tidemark/core';
import type { DeadLetter } from '@tidemark/queue';
import { RecordCursor, type Codecs } from '@tidemark/record';
import { batchedCalls, type BrokerCalls, type CallContext } from '../calls/index.ts';
import { requestKinds } from '../leader-requests.ts';
import { readPartition } from '../partition-read.ts';
import { RetryPause, type Pauses } from '../pauses.ts';
import type { ReplicaManager } from '../replica-manager.ts';
import {
  deadLetterBatch,
  emptyDeadLetter,
  originName,
  type DeadLetterBatch,
  type DeadLetterOrigin,
} from './dead-letter-batches.ts';

export interface DeadLetterWriterOptions extends CallContext {
  readonly codecs: Codecs;
  readonly replicas: Pick<ReplicaManager, 'produce'>;
  /** Called when an error is retried, for the process log. */
  readonly onError: (cause: unknown, doing: string) => void;
}

interface DeadLetterMessage {
  readonly topic: TopicName;
  readonly partition: PartitionIndex;
  readonly bytes: Uint8Array;
}

const TIMEOUT_MS = 10_000;
const RETRY = { firstMs: 50, maxMs: 10_000 };
/** Larger records have a batch of their own. */
const BATCH_BYTES = 256 * 1024;

/** The record cannot be copied, so its dead letter only tells where it was. */
const CONTENT_ERRORS: ReadonlySet<ErrorName> = new Set([
  'CORRUPT_MESSAGE',
  'MESSAGE_TOO_LARGE',
  'OFFSET_OUT_OF_RANGE',
]);

const codec = struct<DeadLetterMessage>({
  topic: topicName,
  partition: integer<PartitionIndex>(2 ** 31 - 1),
  bytes: byteString,
});

export class DeadLetterWriter {
  readonly #options: DeadLetterWriterOptions;
  readonly #calls: BrokerCalls<DeadLetterMessage, undefined>;

  constructor(options: DeadLetterWriterOptions) {
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.deadLetters,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch, timeoutMs) => Promise.all(batch.map((each) => this.#append(each, timeoutMs))),
    });
  }

  /**
   * Writes dead letters of the records in `letter` from `firstOffset` on. Returns the offset after those that are stored. It is lower than the end
   * of `letter` if there are many, and `firstOffset` if `pauses` was closed or the group has no dead-letter topic any more.
   */
  async write(
    letter: DeadLetter,
    firstOffset: number,
    origin: DeadLetterOrigin,
    topic: () => TopicName | undefined,
    pauses: Pauses,
  ): Promise<number> {
    const { clock, onError } = this.#options;
    let content: 'many' | 'one' | 'none' = 'many';
    const pause = new RetryPause(pauses, RETRY);
    while (!pauses.isClosed) {
      const batch =
        content === 'none'
          ? emptyDeadLetter(letter, firstOffset, origin, clock.wallMs())
          : await this.#copy(letter, firstOffset, origin, content === 'many' ? BATCH_BYTES : 0);
      const target = topic();
      if (target === undefined) return firstOffset;
      const failed = isFailure(batch) ? batch : await this.#send(target, origin.partition.index, batch.bytes);
      if (failed === undefined) return (batch as DeadLetterBatch).lastOffset + 1;
      // A single record may be small enough.
      if (content === 'many' && failed.error === 'MESSAGE_TOO_LARGE') content = 'one';
      else if (content !== 'none' && CONTENT_ERRORS.has(failed.error)) {
        onError(failed, `writing ${originName(origin)}: that of record ${firstOffset} has no key and value`);
        content = 'none';
      } else {
        if (pause.isLongest) onError(failed, `writing ${originName(origin)}, which is retried`);
        await pause.wait();
      }
    }
    return firstOffset;
  }

  async #copy(
    letter: DeadLetter,
    firstOffset: number,
    origin: DeadLetterOrigin,
    maxBytes: number,
  ): Promise<DeadLetterBatch | Failure> {
    const { clock, codecs } = this.#options;
    const outcome = await readPartition(origin.partition, {
      offset: firstOffset as Offset,
      currentLeaderEpoch: undefined,
      isolationLevel: undefined,
      maxBytes: 1,
      atLeastOne: true,
    });
    const [part] = outcome.parts;
    if (part === undefined) {
      const { failure: refused, highWatermark } = outcome;
      if (refused !== undefined) return refused;
      return highWatermark > firstOffset
        ? failure('OFFSET_OUT_OF_RANGE', 'the record was deleted')
        : failure('OFFSET_NOT_AVAILABLE', 'a new leader cannot read the record yet');
    }
    const cursor = new RecordCursor({ codecs });
    cursor.load(part, firstOffset);
    return deadLetterBatch(letter, firstOffset, cursor, origin, clock.wallMs(), maxBytes);
  }

  /** The partition is chosen as in Kafka. */
  #send(topic: TopicName, source: number, bytes: Uint8Array): Promise<Failure | undefined> {
    const found = this.#options.image().topicByName(topic);
    if (found === undefined) {
      const message = `the dead-letter topic ${topic} does not exist: create it`;
      return Promise.resolve(failure('UNKNOWN_TOPIC_OR_PARTITION', message));
    }
    const partition = (source % found.partitions.length) as PartitionIndex;
    const leader = found.partitions[partition]!.leader as BrokerId;
    if (leader >= 0) return this.#calls.call(leader, { topic, partition, bytes });
    return Promise.resolve(failure('LEADER_NOT_AVAILABLE', `${topic}-${partition} has no leader`));
  }

  async #append(
    { topic, partition, bytes }: DeadLetterMessage,
    timeoutMs: number,
  ): Promise<Failure | undefined> {
    const address = { topic, topicId: undefined, partition };
    const { outcomes } = this.#options.replicas.produce({
      ...{ acks: 'all', timeoutMs },
      // The log modifies the bytes, and the caller may send them again.
      partitions: [{ address, currentLeaderEpoch: undefined, bytes: bytes.slice() }],
    });
    const [outcome] = await outcomes;
    return isFailure(outcome?.failure) ? outcome.failure : undefined;
  }
}
