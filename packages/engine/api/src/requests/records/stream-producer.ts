// Stores the writes of a started ProduceRecordStream, and turns them into results and tokens in their order.

import { errorName, invariant, TidemarkError, type ErrorName, type Failure } from '@tidemark/core';
import type { TopicRecordsOutput, WriteResult } from '@tidemark/messages';
import { sealToken } from '../../public/token.ts';
import type { ApiCall } from '../../request.ts';
import { FlightLimit } from './flight-limit.ts';
import type { PartitionRecords } from './new-records.ts';
import { PartitionWriter, type PartitionWriterOptions } from './partition-writer.ts';
import { PendingWrite } from './pending-write.ts';
import { REFUSED, type SessionTopic } from './producer-session.ts';
import type { StartedProducer } from './producer-start.ts';
import { NOT_ATTEMPTED } from './record-queue.ts';
import type { RecordsContext } from './record-writers.ts';
import type { WriteMemory } from './write-memory.ts';

interface AcceptedWrite {
  readonly write: PendingWrite;
  readonly memory: WriteMemory;
  readonly topic: SessionTopic;
  /**
   * The write's record indexes, grouped by partition. The records themselves are not kept, because their
   * memory is released while the result may still wait behind earlier writes.
   */
  readonly groups: readonly Omit<PartitionRecords, 'records'>[];
  /** The topic's partition count to store in the resume token that accompanies this write's result. */
  readonly partitionCount: number;
}

const NO_TOKEN = new Uint8Array(0);
const START_ANEW = 'start a new stream without a token';
const REUSED = 'resume_token was already used for other writes, or resend_count is too low';
const SEQUENCE_ERRORS: Partial<Record<ErrorName, string>> = {
  DUPLICATE_SEQUENCE_NUMBER: REUSED,
  OUT_OF_ORDER_SEQUENCE_NUMBER: `a partition has lost records in a restore or an unclean election, or ${REUSED}`,
  UNKNOWN_PRODUCER_ID:
    'a partition no longer remembers this producer, so the resent writes may have been stored',
};

export class StreamProducer {
  readonly #context: RecordsContext;
  readonly #call: ApiCall;
  readonly #started: StartedProducer;
  readonly #onSettled: () => void;
  readonly #pending: AcceptedWrite[] = [];
  /**
   * One writer per partition. The map is cleared whenever all writes have a result, because the session then
   * holds the sequences from which new writers continue.
   */
  readonly #writers = new Map<string, PartitionWriter>();
  readonly #flight: FlightLimit;
  #resendsLeft: number;
  #firstRecordError: TidemarkError | undefined;
  #hasNewPartitions = false;

  constructor(context: RecordsContext, call: ApiCall, started: StartedProducer, onSettled: () => void) {
    this.#context = context;
    this.#call = call;
    this.#started = started;
    this.#onSettled = onSettled;
    this.#flight = new FlightLimit(context.recordWriters.router);
    this.#resendsLeft = started.resendCount;
    if (started.resendCount === 0) started.session.notBeforeMs = context.clock.wallMs();
  }

  get isIdle(): boolean {
    return this.#pending.length === 0;
  }

  get resendsLeft(): number {
    return this.#resendsLeft;
  }

  /**
   * The error with which the stream ends after a refused record. The resent writes get their results first,
   * because an earlier stream may have stored their records for other partitions.
   */
  get recordError(): TidemarkError | undefined {
    if (!this.#started.session.hasRejectedRecord || this.#resendsLeft > 0) return undefined;
    return (
      this.#firstRecordError ??
      new TidemarkError('OPERATION_NOT_ATTEMPTED', `an earlier record was refused; ${START_ANEW}`)
    );
  }

  token(): Uint8Array {
    const { acks, session } = this.#started;
    return acks === 'ACKS_ALL' ? sealToken('producer', this.#context.clusterId, session.encode()) : NO_TOKEN;
  }

  /** Returns whether this broker knows the partition that the write names. Throws INVALID_REQUEST. */
  knowsPartition({ topic, partition = 0 }: TopicRecordsOutput): boolean {
    return partition < (this.#partitionCount(this.#findTopic(topic)) ?? Infinity);
  }

  /**
   * Accepts a write and passes its records to the partition writers. If this method throws, this stream has
   * stored none of the write's records.
   */
  add(request: TopicRecordsOutput, memory: WriteMemory): void {
    invariant(!memory.isWaiting, 'a write is accepted only when it has its memory');
    if (this.#hasNewPartitions) {
      throw new TidemarkError(
        'LEADER_NOT_AVAILABLE',
        'partitions were added to a topic; resume the stream to use them',
      );
    }
    const { acks, session } = this.#started;
    const named = this.#findTopic(request.topic);
    const topic = session.topics.get(named.id)!;
    const isResent = this.#resendsLeft > 0;
    // A resent record must go to the same partition as before, even if the topic has gained partitions. So
    // the partition count changes in steps:
    // 1. The first new write after the change still uses the old count.
    // 2. The resume token in its result contains the new count, and this stream accepts no further write.
    // 3. The client resumes with that token, so later writes are only ever partitioned with the new count.
    const partitionCount = (isResent ? undefined : this.#partitionCount(named)) ?? topic.partitionCount;
    if (acks !== 'ACKS_ALL') topic.partitionCount = partitionCount;
    const groups = session.plan(topic, request, this.#pending.length);
    this.#hasNewPartitions = partitionCount > topic.partitionCount;
    if (isResent) this.#resendsLeft -= 1;
    const { traceParent, caller } = this.#call;
    const write = new PendingWrite({
      recordCount: request.records.length,
      isResent,
      notBeforeMs: isResent ? session.notBeforeMs : this.#context.clock.wallMs(),
      traceParent,
      connection: caller.connection,
      memory,
      onSettled: this.#onSettled,
    });
    for (const group of groups) this.#writer(named, topic, group.partition).add(write, group);
    const positions = groups.map(({ partition, indexes }) => ({ partition, indexes }));
    this.#pending.push({ write, memory, topic, groups: positions, partitionCount });
  }

  /** Returns the result of the oldest write if it has one. Throws if that write has to be sent again. */
  takeResult(): { readonly result: WriteResult; readonly memory: WriteMemory } | undefined {
    const oldest = this.#pending[0];
    if (oldest === undefined || !oldest.write.isSettled) return undefined;
    const { write, memory, topic, groups, partitionCount } = oldest;
    const { receipts, interruption } = write;
    if (interruption !== undefined) throw interruptionError(interruption);
    this.#pending.shift();
    this.#started.session.notBeforeMs = write.options.notBeforeMs!;
    this.#started.session.advance(topic, groups, (index) => receipts[index]!.error == null);
    topic.partitionCount = Math.max(topic.partitionCount, partitionCount);
    if (write.errorCount > 0 && this.#firstRecordError === undefined) {
      const { code, message } = receipts.find(({ error }) => error != null)!.error!;
      this.#firstRecordError = new TidemarkError(
        errorName(code!),
        `a record was refused (${message}); ${START_ANEW}`,
      );
    }
    if (this.isIdle) this.#writers.clear();
    memory.close();
    return { result: { receipts, resumeToken: this.token() }, memory };
  }

  /** Drops the records that have not been sent to their leader. */
  stop(): void {
    for (const writer of this.#writers.values()) writer.stop();
  }

  #findTopic(name: string): PartitionWriterOptions['topic'] {
    const topic = this.#started.topics.get(name);
    if (topic !== undefined) return topic;
    throw new TidemarkError(
      'INVALID_REQUEST',
      `write.topic is "${name}", which is not in start.topics; list it there`,
    );
  }

  /**
   * Returns the topic's current partition count, or undefined if it was deleted. The partition writers report
   * the deletion to the client.
   */
  #partitionCount({ id }: PartitionWriterOptions['topic']): number | undefined {
    return this.#context.metadata.image.topicById(id)?.partitions.length;
  }

  #writer(
    topic: PartitionWriterOptions['topic'],
    { sequences }: SessionTopic,
    partition: number,
  ): PartitionWriter {
    const key = `${topic.id}/${partition}`;
    let writer = this.#writers.get(key);
    if (writer !== undefined) return writer;
    const { acks, session } = this.#started;
    const nextSequence = sequences.get(partition) ?? 0;
    // Only acks=all uses the session's producer ID. With weaker acks, a failover can leave a gap in the
    // sequences, so the writer borrows a producer from the pool, which it can replace after a gap.
    const producer =
      acks === 'ACKS_ALL' ? { producerId: session.producerId, producerEpoch: 0, nextSequence } : undefined;
    const { caller } = this.#call;
    writer = new PartitionWriter(this.#context, {
      caller,
      acks,
      topic,
      partition,
      producer,
      isShared: false,
      flight: this.#flight,
    });
    if (nextSequence === REFUSED) writer.stop(NOT_ATTEMPTED);
    this.#writers.set(key, writer);
    return writer;
  }
}

function interruptionError({ error, message }: Failure): TidemarkError {
  const explanation = SEQUENCE_ERRORS[error];
  if (explanation !== undefined) return new TidemarkError(error, `${explanation}; ${START_ANEW}`);
  // RESOURCE_EXHAUSTED would tell the client that nothing was stored, but other partitions may have had
  // space.
  if (error === 'THROTTLING_QUOTA_EXCEEDED')
    return new TidemarkError('REQUEST_TIMED_OUT', `${error}: ${message}`);
  return new TidemarkError(error, message);
}
