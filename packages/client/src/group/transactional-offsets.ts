// The offsets that a consumer adds to the transactions of producers.
//
// Contract: a transaction is committed only if it contains the offsets of all records that the consumer has
// delivered since the last commit, and no other member reads these records again. This also applies if the
// application repeats an aborted transaction.
import { TidemarkError } from '@tidemark/core';
import type { ConsumerPartition } from '../fetch/consumer-partition.ts';
import type { Fetcher } from '../fetch/fetcher.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import { topicPartitionKey } from './assignment.ts';
import type { GroupPositions } from './group-positions.ts';
import { CommitFailed } from './offset-commits.ts';
import type { OffsetCommits, OffsetToCommit } from './offset-commits.ts';

export interface TransactionalOffsetsOptions {
  readonly autoCommit: boolean;
  readonly fetcher: Fetcher;
  readonly positions: GroupPositions;
  readonly commits: OffsetCommits;
  readonly isMember: () => boolean;
}

export class TransactionalOffsets {
  readonly #options: TransactionalOffsetsOptions;
  /**
   * Partitions that were revoked although offsets of delivered records were not committed. Other members read
   * these records again, so a transaction that contains their results must not be committed.
   */
  readonly #abandoned = new Map<string, OffsetToCommit>();
  /** Number of calls of `seekToCommitted`. */
  #seeks = 0;

  constructor(options: TransactionalOffsetsOptions) {
    this.#options = options;
  }

  /**
   * Adds the offsets to the transaction of `producer`. Without `offsets`, these are the positions after all
   * delivered records. Resolves with undefined if there are none, otherwise with a function to call if the
   * transaction is not committed.
   */
  async add(
    producer: TransactionalProducer,
    offsets: readonly OffsetToCommit[] | undefined,
    timeoutMs: number,
  ): Promise<(() => void) | undefined> {
    const { autoCommit, fetcher, positions, commits } = this.#options;
    if (autoCommit) {
      const text =
        'the offsets of this consumer cannot be part of a transaction, because it also commits them automatically; set enable.auto.commit=false';
      throw new TidemarkError('INVALID_CONFIG', text);
    }
    if (this.#abandoned.size > 0) throw this.#abandonedError();
    if (offsets === undefined && [...fetcher.partitions].some(({ inProcess }) => inProcess)) {
      const text =
        'the position of a consumer is unknown while run() is processing a record; pass the offsets after the records of this transaction';
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    const due = offsets ?? positions.unsaved();
    if (due.length === 0) return undefined;
    const seeks = this.#seeks;
    const sent = due.map((offset) => ({ offset, partition: fetcher.partition(offset) }));
    await commits.commit(due, { timeoutMs }, producer);
    // `seekToCommitted` was called during the request, so the consumer reads these records again. Forget
    // their offsets, so that the next transaction sends them again.
    if (seeks !== this.#seeks) for (const offset of due) commits.forget(offset);
    return () => {
      if (seeks !== this.#seeks) return;
      for (const { offset, partition } of sent) this.#notCommitted(offset, partition);
    };
  }

  /** Remembers the positions that no transaction has committed in partitions that are being revoked. */
  abandon(partitions: readonly ConsumerPartition[]): void {
    if (this.#options.autoCommit) return;
    const given = new Set(partitions.map(({ name }) => name));
    for (const each of this.#options.positions.unsaved()) {
      if (given.has(topicPartitionKey(each))) this.#abandoned.set(topicPartitionKey(each), each);
    }
  }

  /**
   * Called when the consumer rewinds to its committed offsets. Offsets of earlier, uncommitted transactions
   * no longer matter then.
   */
  seekToCommitted(): void {
    this.#seeks += 1;
    this.#abandoned.clear();
  }

  /**
   * Handles an offset whose transaction was not committed. The application may retry the transaction with the
   * same records, without calling `seekToCommitted`. If the consumer still owns the partition, the next
   * transaction must send the offset again. Otherwise that transaction must fail, because another member
   * reads the records again.
   */
  #notCommitted(offset: OffsetToCommit, partition: ConsumerPartition | undefined): void {
    const { fetcher, commits, isMember } = this.#options;
    if (partition === fetcher.partition(offset)) commits.forget(offset);
    else if (isMember()) this.#abandoned.set(topicPartitionKey(offset), offset);
  }

  #abandonedError(): CommitFailed {
    const text =
      'the group has reassigned the partitions while the consumer was processing their records, so other members process them again. Abort the transaction and call consumer.seekToCommitted()';
    return new CommitFailed([...this.#abandoned.values()], new TidemarkError('ILLEGAL_GENERATION', text));
  }
}
