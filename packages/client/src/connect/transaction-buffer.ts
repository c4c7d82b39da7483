// The records of a transaction of `connect()`. They stay in memory until the application's function has
// returned, so a slow function cannot delay consumers or exceed `transaction.timeout.ms`, and the records of
// a failed one are simply dropped.
import { TidemarkError } from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { ProducerRecord } from '../producer/producer-record.ts';
import type { Receipt } from '../producer/receipt.ts';

/**
 * Sends writes in the current attempt of a transaction. `headersOf` returns extra headers for the write at an
 * index.
 */
export type StoreWrites = (
  writes: readonly BufferedWrite[],
  headersOf?: (at: number) => readonly RecordHeader[],
) => Promise<readonly Receipt[]>;

/**
 * Stores the jobs of a flow in several steps, because a child's headers depend on its parent's receipt. Both
 * functions are called in each attempt of the transaction.
 */
export interface BufferedFlow {
  readonly storeJobs: (store: StoreWrites) => Promise<void>;
  /**
   * Writes each parent's list of children to the event log. `sourceQueue` is set if the transaction also
   * completes a job of that queue.
   */
  readonly addParents: (producer: TransactionalProducer, sourceQueue?: string) => Promise<void>;
}

/** A serialized record. */
export interface BufferedWrite {
  record: ProducerRecord<Uint8Array, Uint8Array> & { readonly headers: readonly RecordHeader[] };
  /** Resolves when the topic can be written. */
  readonly setUp: () => Promise<unknown>;
  /**
   * Called with the topic's ID when the broker has stored the record. In a transaction, that is before the
   * commit. Must not reject.
   */
  readonly onStored?: (topicId: string) => Promise<void> | undefined;
  /** The `acks` setting for this record. Default: `all`. Transactions always use `all`. */
  readonly acks?: 0 | 1 | 'all';
  /** Set if the record is a job of a flow. `flow.storeJobs` then sends the record. */
  readonly flow?: BufferedFlow;
  /** Set when the record is stored, which in a transaction is at the commit. */
  receipt?: Receipt | undefined;
}

/** Passes writes through the middleware, which calls `accept` unless it rejects one of them. */
type AroundWrites = (writes: readonly BufferedWrite[], accept: () => Promise<unknown>) => Promise<unknown>;

/** The size limit of a buffered transaction. It equals the default of a producer's `buffer.memory`. */
export const MAX_TRANSACTION_BYTES = 32 * 1024 * 1024;
/** Estimated memory overhead of a buffered record, beyond its key, value and headers. */
const WRITE_BYTES = 128;

export const wasDropped = ({ receipt }: BufferedWrite): boolean => receipt?.isDuplicateJob === true;

/** The memory that a write holds. */
export function writeBytes({ record: { key, value, headers } }: BufferedWrite): number {
  let bytes = WRITE_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  return bytes;
}

/**
 * Collects the writes of a transaction, up to 32 MiB. Pass it as the option `transaction` of `Queue.add`,
 * `Topic.send` and `addFlow`, which reject with INVALID_TXN_STATE once the transaction has ended.
 *
 * @example
 * await tidemark.transaction(async (transaction) => {
 *   await tidemark.topic('orders').send({ id: 7 }, { transaction });
 *   await tidemark.queue('invoices').add({ orderId: 7 }, { transaction });
 * });
 */
export class TransactionBuffer {
  readonly #writes: BufferedWrite[] = [];
  #sizeBytes = 0;
  #hasEnded = false;
  /** The number of calls whose writes a middleware has not passed on yet. */
  #inMiddleware = 0;
  #failure: { readonly error: unknown } | undefined;

  /** @internal */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The indexes of the jobs that the commit has dropped because their IDs are taken. @internal */
  get droppedIndexes(): number[] {
    return this.#writes.flatMap((write, at) => (wasDropped(write) ? [at] : []));
  }

  /**
   * Buffers the writes that `create` returns. If `create` throws, the whole transaction fails, so the error
   * is not lost if the application does not await the call. The same holds for an error of the middleware.
   * @internal
   */
  add<T>(create: () => BufferedWrite | BufferedWrite[], result: T, middleware?: AroundWrites): Promise<T> {
    if (this.#hasEnded) {
      const text = 'the transaction has ended; add its records before its function returns';
      return Promise.reject(new TidemarkError('INVALID_TXN_STATE', text));
    }
    const buffer = async (): Promise<T> => {
      try {
        const created = create();
        const writes = Array.isArray(created) ? created : [created];
        for (const write of writes) this.#push(write);
        if (middleware === undefined) return result;
        this.#inMiddleware += 1;
        await middleware(writes, () => Promise.resolve((this.#inMiddleware -= 1)));
        return result;
      } catch (error) {
        this.#failure ??= { error };
        throw error;
      }
    };
    const added = buffer();
    added.catch(() => undefined);
    return added;
  }

  /**
   * Resolves with the result of `work` and the records. Rejects if `work` or one of the records has
   * failed. @internal
   */
  async collect<T>(
    work: () => T,
  ): Promise<{ readonly result: Awaited<T>; readonly writes: readonly BufferedWrite[] }> {
    try {
      const result = await work();
      return { result, writes: this.writes() };
    } finally {
      this.end();
    }
  }

  /** Rejects further records. @internal */
  end(): void {
    this.#hasEnded = true;
  }

  /** Returns the buffered writes, or throws the first error that occurred while adding one. @internal */
  writes(): readonly BufferedWrite[] {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#inMiddleware === 0) return this.#writes;
    const text = 'the transaction has ended before a middleware passed on one of its writes; await each call';
    throw new TidemarkError('INVALID_TXN_STATE', text);
  }

  #push(write: BufferedWrite): void {
    this.#sizeBytes += writeBytes(write);
    if (this.#sizeBytes > MAX_TRANSACTION_BYTES) {
      const text = `the transaction has more than ${MAX_TRANSACTION_BYTES} bytes; divide it`;
      throw new TidemarkError('RECORD_LIST_TOO_LARGE', text);
    }
    this.#writes.push(write);
  }
}
