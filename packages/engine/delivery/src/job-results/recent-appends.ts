// Caches the last small appends to the event log of a queue, on the leader of that partition. The log has two
// kinds of records: job events such as `completed`, which have a key, and state records, which have none and
// are of no interest to clients.
//
// Clients that wait for jobs read this log. With the cache, a reader that keeps up needs no read of the log,
// and is not woken for appends that have only state records. Nothing is cached while there is no reader.
//
// Contract: it is only a cache, of at most 64 KiB. The caller must not use an append before it is committed.

import { batchIsTransactional, type RecordCursor } from '@tidemark/record';
import type { SuccessfulAppend } from '@tidemark/replica';
import type { ScanSource } from '../scan/scan-records.ts';
import { checkedBatchCursor } from '../scan/scanned-records.ts';

export interface RecentAppend {
  readonly endOffset: number;
  /** The job events of the append, without its internal state records. */
  readonly events: readonly {
    readonly offset: number;
    readonly key: Uint8Array;
    readonly value: Uint8Array;
  }[];
}

const MAX_APPENDS = 16;
const MAX_APPEND_BYTES = 4 * 1024;

export class RecentAppends {
  readonly #partition: ScanSource['partition'];
  readonly #cursor: RecordCursor;
  /** The cached appends, keyed by base offset, oldest first. */
  readonly #appends = new Map<number, RecentAppend>();
  readonly #readers = new Set<object>();
  readonly #leaderEpoch: number;

  constructor({ partition, codecs }: ScanSource) {
    this.#partition = partition;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#cursor = checkedBatchCursor(codecs);
  }

  get isUsed(): boolean {
    return this.#readers.size > 0;
  }

  /** `reader` is any object that identifies the caller until `removeReader`. */
  addReader(reader: object): void {
    this.#readers.add(reader);
    this.#partition.appendListeners.add(this.#appended);
  }

  removeReader(reader: object): void {
    this.#readers.delete(reader);
    if (this.isUsed) return;
    this.#partition.appendListeners.delete(this.#appended);
    this.#clear();
  }

  /**
   * Returns the cached append that starts at `offset`. Returns undefined after the leadership has ended,
   * because the log may have been truncated.
   */
  startingAt(offset: number): RecentAppend | undefined {
    return this.#partition.leaderEpoch === this.#leaderEpoch ? this.#appends.get(offset) : undefined;
  }

  /** Whether cached appends without events cover exactly the offsets from `from` to below `to`. */
  hasOnlyStates(from: number, to: number): boolean {
    for (let next = this.startingAt(from); next?.events.length === 0; next = this.startingAt(next.endOffset))
      if (next.endOffset === to) return true;
    return false;
  }

  readonly #clear = (): void => this.#appends.clear();

  /** The partition calls this for each append, before it is written or committed. */
  readonly #appended = (
    bytes: Uint8Array,
    _batches: unknown,
    { baseOffset, lastOffset, written }: SuccessfulAppend,
  ): void => {
    if (bytes.length > MAX_APPEND_BYTES || batchIsTransactional(bytes, 0)) return;
    const cursor = this.#cursor;
    const events: RecentAppend['events'][number][] = [];
    cursor.load(bytes);
    for (let offset = baseOffset; cursor.next(); offset++) {
      const key = cursor.key();
      if (key !== null)
        events.push({ offset, key: new Uint8Array(key), value: new Uint8Array(cursor.value()!) });
    }
    this.#appends.set(baseOffset, { endOffset: lastOffset + 1, events });
    if (this.#appends.size > MAX_APPENDS) this.#appends.delete(this.#appends.keys().next().value!);
    // Clear the cache if the write fails, as on a full disk. The log then reverts the append and reuses its
    // offsets.
    written.catch(this.#clear);
  };
}
