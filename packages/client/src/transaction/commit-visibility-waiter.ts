// Waits until consumers with `isolation.level=read_committed` can read the records of a committed
// transaction. The coordinator confirms a commit before the partitions know about it. An open transaction of
// another producer may also delay these consumers.
import { BACKOFF, retryOnThrow } from '@tidemark/async';
import { partitionName, TidemarkError } from '@tidemark/core';
import type { TopicPartition } from '../metadata/cluster-info.ts';
import { LeaderCalls } from '../metadata/leader-calls.ts';
import { lookUpOffsets } from '../metadata/offset-lookup.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { ProducerSettings } from '../settings/producer-settings.ts';
import { TransactionNotVisible } from './transaction-errors.ts';

interface StoredRecord extends TopicPartition {
  readonly offset: number;
}

export class CommitVisibilityWaiter {
  readonly #wiring: Wiring;
  readonly #calls: LeaderCalls;
  /** The last record of the transaction in each partition. */
  #last = new Map<string, StoredRecord>();

  constructor({ requestTimeoutMs, retryBackoff }: ProducerSettings, wiring: Wiring) {
    this.#wiring = wiring;
    this.#calls = new LeaderCalls({ ...wiring, requestTimeoutMs, retryBackoff });
  }

  stored(topic: string, partition: number, offset: number): void {
    const name = partitionName(topic, partition);
    if (offset > (this.#last.get(name)?.offset ?? -1)) this.#last.set(name, { topic, partition, offset });
  }

  /** Forgets the records of the last transaction. */
  clear(): void {
    this.#last = new Map();
  }

  /** Rejects with `TransactionNotVisible` after `timeoutMs`. */
  async wait(timeoutMs: number): Promise<void> {
    const { clock, random } = this.#wiring;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    let hidden = [...this.#last.values()];
    if (hidden.length === 0) return;
    const isRetriable = (error: unknown): boolean => error instanceof TransactionNotVisible;
    await retryOnThrow(clock, { ...BACKOFF.conflict, random, deadlineMs, isRetriable }, async () => {
      hidden = await this.#hidden(hidden, Math.max(1, deadlineMs - clock.monotonicMs()));
      const names = hidden.map(({ topic, partition }) => partitionName(topic, partition));
      if (names.length > 0) throw new TransactionNotVisible(names, timeoutMs);
    });
  }

  async #hidden(records: readonly StoredRecord[], timeoutMs: number): Promise<StoredRecord[]> {
    const targets = records.map(({ topic, partition }) => ({ topic, partition, spec: 'end' as const }));
    let ends;
    try {
      ends = await lookUpOffsets(this.#calls, targets, timeoutMs, 'read_committed');
    } catch (error) {
      if (error instanceof TidemarkError && error.error === 'REQUEST_TIMED_OUT') return [...records];
      throw error;
    }
    return records.filter(({ offset }, at) => ends[at]!.offset <= offset);
  }
}
