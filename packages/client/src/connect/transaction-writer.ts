// Commits buffered transactions, one after the other. Its transactional ID is random: the group's generation fences the offsets of a process that
// has lost its partitions (KIP-447), and the open transaction of a crashed process ends with its timeout.
import { Mutex, retryOnThrow } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import { JOB_ID_HEADER } from '@tidemark/record';
import { newMemberId } from '../group/member-identity.ts';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import { Producer } from '../producer/producer.ts';
import type { Receipt } from '../producer/receipt.ts';
import { clockOf, type ClientOptions } from '../settings/client-settings.ts';
import type { OffsetSource } from '../transaction/group-metadata.ts';
import { ProducerFenced, TransactionOutcomeUnknown } from '../transaction/transaction-errors.ts';
import { MAX_RECORD_BYTES } from './provisioner.ts';
import type { BufferedWrite } from './transaction-buffer.ts';
import type { WriteStallDetector } from './write-stall-detector.ts';

export interface ConsumedOffsets {
  readonly consumer: OffsetSource;
  readonly offsets: readonly OffsetToCommit[];
}

/** After a crash during a commit, consumers of these partitions wait this long. Kafka Streams uses the same value. */
const TRANSACTION_TIMEOUT_MS = 10_000;
const REPEAT_FOR_MS = 60_000;
const REPEAT_BACKOFF = { firstMs: 20, maxMs: 500 };

const hasJobId = ({ record }: BufferedWrite): boolean =>
  record.headers.some(({ key }) => key === JOB_ID_HEADER);

/** The transactional ID was not used for `transactional.id.expiration.ms`. Nothing was committed, and another producer can repeat the transaction. */
const hasExpired = (error: unknown): boolean =>
  error instanceof TidemarkError &&
  error.error === 'INVALID_PRODUCER_ID_MAPPING' &&
  !(error instanceof TransactionOutcomeUnknown);

export class TransactionWriter {
  readonly #options: ClientOptions;
  readonly #idPrefix: string;
  readonly #stalled: WriteStallDetector;
  #producer: Producer | undefined;
  readonly #mutex = new Mutex();
  #isClosed = false;

  constructor(options: ClientOptions, idPrefix: string, stalled: WriteStallDetector) {
    this.#options = options;
    this.#idPrefix = idPrefix;
    this.#stalled = stalled;
  }

  /** Rejects like `Producer.transaction`. The next commit works after any error. */
  commit(writes: readonly BufferedWrite[], consumed?: ConsumedOffsets): Promise<void> {
    return this.#mutex.run(async () => {
      try {
        await this.#commitWithRetries(writes, consumed);
      } catch (error) {
        if (!hasExpired(error)) throw error;
        await this.#commitWithRetries(writes, consumed);
      }
    });
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true;
    await this.#producer?.close({ timeoutMs });
  }

  /** Of two transactions that wait for each other's job IDs, a broker aborts one. The records are still here, so it is repeated. */
  #commitWithRetries(writes: readonly BufferedWrite[], consumed: ConsumedOffsets | undefined): Promise<void> {
    const { random = Math.random } = this.#options;
    const isRetriable = (error: unknown): boolean =>
      error instanceof TidemarkError && error.error === 'TRANSACTION_ABORTABLE' && writes.some(hasJobId);
    const policy = { ...REPEAT_BACKOFF, random, timeoutMs: REPEAT_FOR_MS, isRetriable };
    return retryOnThrow(clockOf(this.#options), policy, () => this.#commit(writes, consumed));
  }

  async #commit(writes: readonly BufferedWrite[], consumed: ConsumedOffsets | undefined): Promise<void> {
    await Promise.all(writes.map(({ setUp }) => setUp()));
    if (this.#isClosed) throw new TidemarkError('INVALID_REQUEST', 'the client is closed');
    const producer = (this.#producer ??= this.#newProducer());
    const topics = new Set(writes.map(({ record }) => record.topic));
    for (const topic of topics) this.#stalled.began(topic);
    const stored = new Map<NonNullable<BufferedWrite['onStored']>, Promise<Receipt>>();
    try {
      await producer.transaction(async (transaction) => {
        for (const { record, onStored } of writes) {
          const receipt = transaction.send(record);
          if (onStored !== undefined) stored.set(onStored, receipt);
        }
        if (consumed !== undefined) await transaction.sendOffsets(consumed.consumer, consumed.offsets);
      });
    } catch (error) {
      if (
        error instanceof ProducerFenced ||
        error instanceof TransactionOutcomeUnknown ||
        hasExpired(error)
      ) {
        this.#producer = undefined;
        await producer.close({ timeoutMs: 0 });
      }
      throw error;
    } finally {
      for (const topic of topics) this.#stalled.ended(topic);
    }
    for (const [onStored, receipt] of stored) await onStored((await receipt).topicId);
  }

  #newProducer(): Producer {
    const config = {
      ...this.#options.config,
      'transactional.id': `${this.#idPrefix}-${newMemberId(this.#options.random ?? Math.random)}`,
      'transaction.timeout.ms': TRANSACTION_TIMEOUT_MS,
      'max.request.size': MAX_RECORD_BYTES,
    };
    return new Producer({ ...this.#options, config, failsMissingPartitions: true });
  }
}
