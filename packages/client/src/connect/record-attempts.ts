// Calls the handler of `Topic.process` for one record, and decides what becomes of the record: it is done,
// it becomes a dead letter, or it waits for another attempt.
import { withTimeout } from '@tidemark/async';
import { retryDelayMs, type RetryPolicy } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import { Postpone, RetryAfter, UnrecoverableError } from '../jobs/retries.ts';
import type { DataFormat } from './data-format.ts';
import { buildDeadLetter } from './dead-letter.ts';
import type { ProcessedPartition, SourceRecord } from './processed-partitions.ts';
import type { SharedClients } from './shared-clients.ts';
import { TimeLimit, TimeLimitExceeded } from './time-limit.ts';
import { TopicEvent } from './topic-event.ts';
import type { BufferedWrite } from './transaction-buffer.ts';

/** A topic of a worker. */
export interface TopicSource<T> {
  readonly format: Pick<DataFormat<T>, 'decode'>;
  readonly setUp: () => Promise<void>;
}

export interface AttemptOptions<T> {
  /** By the name of the topic. */
  readonly sources: ReadonlyMap<string, TopicSource<T>>;
  readonly group: string;
  readonly handler: (event: TopicEvent<T>) => unknown;
  readonly attempts: number;
  readonly retries: RetryPolicy;
  readonly deadLetterTopic: string;
  readonly maxProcessingMs: number;
}

export type Outcome = {
  /** The handler has exceeded its time limit, and is still running. */
  readonly isStuck: boolean;
} & (
  | { readonly kind: 'done'; readonly writes: readonly BufferedWrite[]; readonly sizeBytes: number }
  | { readonly kind: 'waits'; readonly delayMs: number }
  /** The worker was closed or has lost the partition, which uses no attempt. */
  | { readonly kind: 'void' }
);

/** After its time limit, a handler has this long to react to its signal before it counts as stuck. */
const GRACE_MS = 1_000;

export class RecordAttempts<T> {
  readonly limit: TimeLimit;
  readonly setUpDeadLetters: () => Promise<unknown>;
  readonly #clients: SharedClients;
  readonly #options: AttemptOptions<T>;
  #running: TopicEvent<T> | undefined;
  #isClosed = false;

  constructor(clients: SharedClients, options: AttemptOptions<T>) {
    this.#clients = clients;
    this.#options = options;
    this.limit = new TimeLimit(clients.clock, options.maxProcessingMs);
    this.setUpDeadLetters = clients.provisioner.declareDeadLetterTopic(options.deadLetterTopic);
  }

  /** Returns true if the record has no attempt left, so that `run` only returns its dead letter. */
  isExhausted({ retries, failure }: ProcessedPartition, { offset }: SourceRecord): boolean {
    const isRejected = failure?.offset === offset && failure.error instanceof UnrecoverableError;
    return isRejected || retries.usedAttempts(offset) >= this.#options.attempts;
  }

  async run(partition: ProcessedPartition, record: SourceRecord): Promise<Outcome> {
    if (this.isExhausted(partition, record)) return this.#deadLetter(partition, record, false);
    const { sources, handler, group } = this.#options;
    const attempt = partition.retries.usedAttempts(record.offset) + 1;
    let result: unknown;
    try {
      const data = sources.get(record.topic)!.format.decode(record.valueBytes);
      const event = (this.#running = new TopicEvent(record, data, attempt, group));
      const { transaction } = event;
      const { writes } = await transaction.collect(() =>
        this.limit.apply((result = this.#clients.callHandler(handler, event))),
      );
      return { kind: 'done', writes, sizeBytes: transaction.sizeBytes, isStuck: false };
    } catch (error) {
      const isStuck = error instanceof TimeLimitExceeded && !(await this.#interrupt(result, error));
      if (this.#isClosed || partition.hasEnded) return { kind: 'void', isStuck };
      const delayMs = this.fail(partition, record, error);
      if (this.isExhausted(partition, record)) return this.#deadLetter(partition, record, isStuck);
      return { kind: 'waits', delayMs, isStuck };
    } finally {
      this.#running = undefined;
    }
  }

  /** Ends the record's attempt with `error`. Returns the delay until the next one, in ms. */
  fail(partition: ProcessedPartition, record: SourceRecord, error: unknown): number {
    const { offset } = record;
    const isPostponed = error instanceof Postpone;
    const used = partition.retries.usedAttempts(offset) + Number(!isPostponed);
    const hasOwnDelay = isPostponed || error instanceof RetryAfter;
    const delayMs = hasOwnDelay ? error.delayMs : retryDelayMs(this.#options.retries, used);
    partition.retries.end(offset, used, this.#clients.clock.wallMs(), delayMs);
    if (isPostponed) return delayMs;
    partition.failure = { offset, error };
    this.#clients.onError(error, record);
    return delayMs;
  }

  /** Tells the running handler that its partition is lost. */
  onLost(): void {
    const text = 'the worker has lost the partition, and another member may process this record';
    this.#running?.abort(new TidemarkError('FENCED_MEMBER_EPOCH', text));
  }

  close(): void {
    this.#isClosed = true;
    this.limit.close();
    this.#running?.abort(new TidemarkError('INVALID_REQUEST', 'the worker is closed'));
  }

  /** Tells a handler that its time is over. Resolves with false if it does not end soon. */
  #interrupt(result: unknown, error: TimeLimitExceeded): Promise<boolean> {
    this.#running?.abort(error);
    const ended = (): Promise<boolean> => Promise.allSettled([result]).then(() => true);
    return withTimeout(this.#clients.clock, GRACE_MS, ended, () => false);
  }

  #deadLetter({ retries, failure }: ProcessedPartition, record: SourceRecord, isStuck: boolean): Outcome {
    const { deadLetterTopic, group } = this.#options;
    const attempt = retries.usedAttempts(record.offset);
    const error = failure?.offset === record.offset ? failure.error : this.#earlierError(retries, record);
    const { namespace } = this.#clients.options;
    const letter = buildDeadLetter(deadLetterTopic, record, { group, attempt, error }, namespace);
    return {
      kind: 'done',
      writes: [{ record: letter, setUp: this.setUpDeadLetters }],
      sizeBytes: 0,
      isStuck,
    };
  }

  /** Reports and returns what is known of a last attempt that was made before the partition was assigned. */
  #earlierError(retries: ProcessedPartition['retries'], record: SourceRecord): Error {
    const { offset } = record;
    const hasCrashed = retries.isSuspect(offset) && retries.retryAtMs(offset) === 0;
    const cause = hasCrashed
      ? 'has not ended: its worker crashed or was cut off'
      : 'has failed in another worker';
    const error = new Error(`attempt ${retries.usedAttempts(offset)} ${cause}`);
    this.#clients.onError(error, record);
    return error;
  }
}
