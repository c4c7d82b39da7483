// Carries out the resends whose decisions are in the log of a dead-letter topic, including those of former
// leaders.
//
// Contract: a resend is retried until it has an outcome, and is then marked as done by a `completion` record.
// - Copies are stored exactly once. Copies for the same partition are written in the order of their
//   decisions.
// - A redelivery closes its dead letters only after the group has persisted it. If a broker fails between
//   these two steps, the redelivery happens again, because the group cannot distinguish a retry from a new
//   request.

import { BACKOFF, retry } from '@tidemark/async';
import type { MetadataImage } from '@tidemark/controller';
import { failure, isFailure, type ErrorName, type Failure } from '@tidemark/core';
import type { InternalProducer } from '@tidemark/replica';
import type { ResendProducer } from './dead-letter-resolutions.ts';
import { buildCopyBatch, movedFrom, targetQueueTopicId } from './dead-letter-copies.ts';
import type { DeadLetterLog } from './dead-letter-log.ts';
import type { DecidedResend } from './dead-letter-scan.ts';
import type { OriginCalls } from './origin-calls.ts';
import type { ResendProducers } from './resend-producers.ts';
import { readStoredDeadLetters } from './stored-dead-letters.ts';

export interface PendingResendsOptions {
  readonly producer: Pick<InternalProducer, 'write'>;
  readonly producers: ResendProducers;
  readonly origins: OriginCalls;
  /** Logs an error that persists over several retries. */
  readonly onError: (cause: unknown, doing: string) => void;
  readonly image: () => MetadataImage;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

export interface RunningResend extends DecidedResend {
  /** True once the copies are stored or, for a redelivery, once its `completion` record is committed. */
  isDone: boolean;
  /** Why the records were not delivered again. Their dead letters stay open. */
  rejection: Failure | undefined;
}

export const THROTTLED = failure(
  'THROTTLING_QUOTA_EXCEEDED',
  'producer_byte_rate is used up: try again later',
);
/**
 * Errors that count as a successful write of copies: either an earlier attempt has already stored the batch,
 * or the target topic was deleted with all its jobs.
 */
const WRITTEN: ReadonlySet<ErrorName> = new Set([
  'DUPLICATE_SEQUENCE_NUMBER',
  'INVALID_PRODUCER_EPOCH',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_TOPIC_ID',
]);
const BATCH_ERRORS: ReadonlySet<ErrorName> = new Set([
  'CORRUPT_MESSAGE',
  'INVALID_RECORD',
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
]);

export class PendingResends {
  readonly #log: DeadLetterLog;
  readonly #options: PendingResendsOptions;
  /** The resends in progress, keyed by the offset of the control record that started each. */
  readonly #running = new Map<number, RunningResend>();
  /**
   * The latest write in flight for each target partition. The next write waits for it, which keeps copies in
   * order.
   */
  readonly #lastWrites = new Map<string, Promise<unknown>>();
  /**
   * The producers that this broker has taken from its pool for running resends, keyed by producer ID.
   * Producers inherited from former leaders are not included.
   */
  readonly #acquired = new Map<number, ResendProducer>();

  constructor(log: DeadLetterLog, options: PendingResendsOptions) {
    this.#log = log;
    this.#options = options;
  }

  /** The resends that were not yet marked as done when the log was last read. */
  get running(): readonly RunningResend[] {
    return [...this.#running.values()];
  }

  /** Takes ownership of a pooled producer, and returns it to the pool when its copies are stored. */
  adopt(producer: ResendProducer): void {
    this.#acquired.set(producer.producerId, producer);
  }

  /**
   * Starts the resends that the scan has found, and forgets completed ones. Call this only when the log has
   * been read to its end.
   */
  update(): void {
    const { pending } = this.#log.scan;
    for (const offset of this.#running.keys()) if (!pending.has(offset)) this.#running.delete(offset);
    for (const [offset, decided] of pending) {
      if (this.#running.has(offset)) continue;
      const resend = { ...decided, isDone: false, rejection: undefined };
      this.#running.set(offset, resend);
      this.#run(offset, resend).catch(this.#options.onFatal);
    }
  }

  async #run(offset: number, resend: RunningResend): Promise<void> {
    const hasOutcome = await (resend.mode === 'copy' ? this.#copy(resend) : this.#redeliver(resend));
    const complete = () => this.#log.append({ type: 'completion', offset }, resend.producer);
    if (hasOutcome && (await this.#retry(complete))) resend.isDone = true;
  }

  async #copy(resend: RunningResend): Promise<boolean> {
    const { resolution, producer } = resend;
    const key = `${resolution.target!.topicId}:${resolution.target!.partition}`;
    const previous = this.#lastWrites.get(key) ?? Promise.resolve();
    const attempt = (): Promise<Failure | undefined> => this.#writeCopies(resend);
    const write = previous.then(() => this.#retry(attempt, ({ error }) => !BATCH_ERRORS.has(error)));
    this.#lastWrites.set(key, write);
    const isStored = await write;
    if (this.#lastWrites.get(key) === write) this.#lastWrites.delete(key);
    // If the target rejects the batch itself, an operator has to step in. Keep retrying outside the ordered
    // chain of writes, so that later resends are not blocked.
    if (!isStored && !(await this.#retry(attempt))) return false;
    resend.isDone = true;
    if (this.#acquired.get(producer.producerId)?.producerEpoch === producer.producerEpoch) {
      this.#acquired.delete(producer.producerId);
      this.#options.producers.release(producer);
    }
    return true;
  }

  async #writeCopies({ resolution, producer }: DecidedResend): Promise<Failure | undefined> {
    const { source } = this.#log;
    const read = await readStoredDeadLetters(source, resolution.offsets, Infinity);
    if (isFailure(read)) return read;
    // If the dead letters were deleted from their topic, nothing is left to copy.
    if (read.letters.length === 0) return undefined;
    const options = { ...producer, codecs: source.codecs };
    const queueTopicId = targetQueueTopicId(this.#options.image(), resolution);
    const batch = (): Promise<Uint8Array> =>
      Promise.resolve(
        buildCopyBatch(read.letters, source.clock.wallMs(), options, movedFrom(resolution), queueTopicId),
      );
    const outcome = await this.#options.producer.write({
      ...resolution.target!,
      owner: undefined,
      isAccepted: true,
      batch,
    });
    if (outcome.type === 'throttled') return THROTTLED;
    const isWritten =
      outcome.type === 'written' || (outcome.type === 'rejected' && WRITTEN.has(outcome.error.error));
    return isWritten ? undefined : outcome.error;
  }

  async #redeliver(resend: RunningResend): Promise<boolean> {
    const { resolution, producer } = resend;
    const { groupId, source, offsets, recordOffsets } = resolution;
    // Redeliver only the dead letters that are still open. A former leader may already have closed them, or a
    // record may have been redelivered and have failed again.
    const isOpen = recordOffsets.map((offset, at) =>
      this.#log.scan.open.isOpen({ ...source, offset }, offsets[at]!, resolution.endOffset),
    );
    const open = {
      ...resolution,
      offsets: offsets.filter((_, at) => isOpen[at]),
      recordOffsets: recordOffsets.filter((_, at) => isOpen[at]),
    };
    if (open.offsets.length === 0) return true;
    const deliver = async (): Promise<Failure | undefined> => {
      const rejected = await this.#options.origins.redeliver(groupId, source, open.recordOffsets);
      if (isFailure(rejected)) return rejected;
      [resend.rejection] = rejected.values();
      return undefined;
    };
    if (!(await this.#retry(deliver))) return false;
    if (resend.rejection !== undefined) return true;
    return this.#retry(() => this.#log.append({ type: 'resolution', resolution: open }, producer));
  }

  /**
   * Retries `attempt` until it succeeds. Resolves with false if the leadership ends first, or after an error
   * that is not retriable.
   */
  async #retry(
    attempt: () => Promise<Failure | undefined>,
    isRetriable: (error: Failure) => boolean = () => true,
  ): Promise<boolean> {
    const { sleeper, name } = this.#log;
    const onPersistentError = (error: Failure): void =>
      this.#options.onError(error, `resending dead letters of ${name}, which is retried`);
    return (
      !sleeper.isClosed &&
      (await retry(sleeper, { ...BACKOFF.background, isRetriable, onPersistentError }, attempt)) === undefined
    );
  }
}
