// Keeps the `RetryState` of each partition for a consumer with `count_attempts`, and adds its notes to the
// consumer's offset commits.
//
// Contract: a partition delivers nothing until its guard is stored, and no record before its retry time. A
// note is committed at the oldest unacknowledged record, so it never moves the group past a record.

import { GUARDED_RECORDS, RetryState } from '@tidemark/client/internal';
import type { Timer } from '@tidemark/core';
import type { RecordAttempts } from '@tidemark/grpc';
import { RETRY_STATE_BYTES } from '../client-memory.ts';
import type { DeliveryLedger } from './delivery-ledger.ts';
import type { CommittedPosition } from './group-offsets.ts';
import type { PartitionFeed } from './partition-feed.ts';
import type { ReadingClient } from './reading-client.ts';

export interface RetryNotesOptions {
  readonly client: ReadingClient;
  /** The ID that all streams of the consumer share. */
  readonly ownerId: string;
  /** The number of records that the client may process at once. */
  readonly minRecords: number;
  readonly commit: () => Promise<void>;
  /** Called when a partition that was held back may deliver. */
  readonly onReady: () => void;
}

interface Entry {
  readonly state: RetryState;
  guard: 'missing' | 'stored' | 'storing';
  /** It runs while the next record waits for its retry time. */
  delay: Timer | undefined;
  /** The retry time that has been waited for. The wall clock may disagree, so it is not asked again. */
  awaitedMs: number;
  /** The callbacks that wait for the next commit of the note. They get false if the partition ends first. */
  waiting: ((isStored: boolean) => void)[];
}

/** The notes of one commit. */
export interface NoteCommit {
  readonly positions: ReadonlyMap<DeliveryLedger, CommittedPosition>;
  readonly onStored: () => void;
}

export class RetryNotes {
  readonly #options: RetryNotesOptions;
  /** A partition has no entry once it has passed its guard, until the client reports an attempt. */
  readonly #entries = new Map<DeliveryLedger, Entry>();
  /** The partitions whose notes must be part of the next commit. */
  readonly #changed = new Set<DeliveryLedger>();
  /** The offsets at which this stream has stored notes that are not empty. */
  readonly #notedOffsets = new Map<DeliveryLedger, number>();

  constructor(options: RetryNotesOptions) {
    this.#options = options;
  }

  /** Takes over a newly assigned partition. */
  open(ledger: DeliveryLedger, committed: CommittedPosition): void {
    this.#add(ledger, committed).guard = 'missing';
  }

  close(ledger: DeliveryLedger): void {
    const entry = this.#entries.get(ledger);
    if (entry === undefined) return;
    this.#entries.delete(ledger);
    this.#changed.delete(ledger);
    this.#notedOffsets.delete(ledger);
    this.#charge();
    entry.delay?.cancel();
    for (const onDone of entry.waiting.splice(0)) onDone(false);
  }

  /** Cancels all timers. */
  stop(): void {
    for (const { delay } of this.#entries.values()) delay?.cancel();
  }

  /** Returns true if the partition may deliver its next record. Otherwise, `onReady` follows. */
  admits(ledger: DeliveryLedger, { record, batches }: PartitionFeed): boolean {
    const entry = this.#entries.get(ledger);
    if (entry === undefined) return true;
    if (record !== undefined) {
      this.#awaitRetryTime(entry, record.offset);
      if (entry.delay === undefined && entry.guard === 'missing')
        this.#guard(ledger, entry, record.offset, batches!.lastStableOffset - 1);
    }
    return entry.delay === undefined && entry.guard !== 'storing';
  }

  isDelayed(ledger: DeliveryLedger): boolean {
    return this.#entries.get(ledger)?.delay !== undefined;
  }

  /** Returns undefined for a record that has used no attempt and is no suspect. */
  attemptsOf(ledger: DeliveryLedger, offset: number): RecordAttempts | undefined {
    const state = this.#entries.get(ledger)?.state;
    if (state === undefined) return undefined;
    const [usedAttempts, isSuspect] = [state.usedAttempts(offset), state.isSuspect(offset)];
    return usedAttempts > 0 || isSuspect ? { usedAttempts, isSuspect } : undefined;
  }

  onDelivered(ledger: DeliveryLedger, offset: number): void {
    this.#entries.get(ledger)?.state.onDelivered(offset);
  }

  /** Changes the state of a partition, and stores its note. */
  change(
    ledger: DeliveryLedger,
    apply: (state: RetryState) => void,
    onDone?: (isStored: boolean) => void,
  ): void {
    const entry = this.#entries.get(ledger) ?? this.#add(ledger, undefined);
    apply(entry.state);
    this.#store(ledger, entry, onDone);
  }

  /** The client has given back the records from `offset` on. They need a new guard if they had one. */
  release(ledger: DeliveryLedger, offset: number): void {
    const entry = this.#entries.get(ledger);
    if (entry?.state.release(offset) !== true) return;
    entry.guard = 'missing';
    this.#store(ledger, entry);
  }

  /**
   * Removes the guards and begun attempts of partitions that the client gives up without a crash. Resolves
   * when that is stored or the stream has failed.
   */
  async handOver(ledgers: Iterable<DeliveryLedger> = this.#entries.keys()): Promise<void> {
    for (const ledger of ledgers) this.release(ledger, 0);
    if (this.#changed.size > 0) await this.#options.commit();
  }

  onTruncated(ledger: DeliveryLedger, offset: number): void {
    const entry = this.#entries.get(ledger);
    if (entry === undefined) return;
    entry.state.truncate(offset);
    entry.delay?.cancel();
    entry.delay = undefined;
    this.#store(ledger, entry);
  }

  /** Stores the notes again that a transaction has replaced, because its commit has no metadata. */
  restore(): void {
    for (const [ledger, offset] of this.#notedOffsets) {
      if (ledger.committedOffset <= offset) continue;
      const entry = this.#entries.get(ledger)!;
      this.#notedOffsets.delete(ledger);
      if (entry.state.metadataAt(ledger.committedOffset) !== '') this.#store(ledger, entry);
      else this.#closeIfPassed(ledger, entry);
    }
  }

  /** Returns the notes for a commit in which the partitions of `due` advance. */
  prepare(due: Iterable<DeliveryLedger>): NoteCommit {
    const positions = new Map<DeliveryLedger, CommittedPosition>();
    const waitingCounts = new Map<DeliveryLedger, number>();
    for (const ledger of [...due, ...this.#changed]) {
      const entry = this.#entries.get(ledger);
      if (entry === undefined) continue;
      const position = ledger.firstUnprocessed;
      positions.set(ledger, { ...position, metadata: entry.state.metadataAt(position.offset) });
      waitingCounts.set(ledger, entry.waiting.length);
    }
    const onStored = (): void => {
      for (const [ledger, position] of positions)
        this.#onStored(ledger, position, waitingCounts.get(ledger)!);
    };
    return { positions, onStored };
  }

  #onStored(ledger: DeliveryLedger, { offset, metadata }: CommittedPosition, waitingCount: number): void {
    const entry = this.#entries.get(ledger);
    if (entry === undefined) return;
    const done = entry.waiting.splice(0, waitingCount);
    if (entry.waiting.length === 0) this.#changed.delete(ledger);
    if (metadata !== '') this.#notedOffsets.set(ledger, offset);
    else {
      this.#notedOffsets.delete(ledger);
      this.#closeIfPassed(ledger, entry);
    }
    for (const onDone of done) onDone(true);
  }

  #closeIfPassed(ledger: DeliveryLedger, { guard, waiting }: Entry): void {
    if (guard === 'stored' && waiting.length === 0) this.close(ledger);
  }

  #add(ledger: DeliveryLedger, committed: CommittedPosition | undefined): Entry {
    const { ownerId, minRecords } = this.#options;
    const state = new RetryState(ownerId, committed, Math.max(GUARDED_RECORDS, minRecords));
    const entry: Entry = { state, guard: 'stored', delay: undefined, awaitedMs: 0, waiting: [] };
    this.#entries.set(ledger, entry);
    this.#charge();
    return entry;
  }

  /** Ends the stream if there is no memory for the entries. */
  #charge(): void {
    const { client } = this.#options;
    const error = client.memory.tryResize('retries', this.#entries.size * RETRY_STATE_BYTES);
    if (error !== undefined) client.fail(error);
  }

  #store(ledger: DeliveryLedger, entry: Entry, onDone: (isStored: boolean) => void = ignore): void {
    entry.waiting.push(onDone);
    this.#changed.add(ledger);
    void this.#options.commit();
  }

  #guard(ledger: DeliveryLedger, entry: Entry, firstOffset: number, lastOffset: number): void {
    entry.state.guard(firstOffset, Math.max(firstOffset, lastOffset));
    entry.guard = 'storing';
    this.#store(ledger, entry, () => {
      if (entry.guard === 'storing') entry.guard = 'stored';
      this.#options.onReady();
    });
  }

  #awaitRetryTime(entry: Entry, offset: number): void {
    const { client, onReady } = this.#options;
    const retryAtMs = entry.state.retryAtMs(offset);
    if (retryAtMs === 0 || retryAtMs === entry.awaitedMs) return;
    entry.awaitedMs = retryAtMs;
    const delayMs = entry.state.remainingDelayMs(offset, client.clock.wallMs());
    if (delayMs <= 0) return;
    entry.delay?.cancel();
    entry.delay = client.clock.setTimer(delayMs, () => {
      entry.delay = undefined;
      onReady();
    });
  }
}

const ignore = (): void => undefined;
