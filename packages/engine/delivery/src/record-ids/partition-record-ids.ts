// The recent record IDs of one led partition. The log is their only storage, so a record and its ID are
// stored together or not at all. This class reads the window from the log once, and then follows the appends.
//
// Contract: after `isClosed`, it holds no memory, and another instance has to be created.

import { Sleeper } from '@tidemark/async';
import { isFailure, wallTimeAgo, type Clock, type Failure } from '@tidemark/core';
import {
  claimsDerivedJobId,
  findStoredRecordId,
  fingerprintRecord,
  formerJobOffset,
  isScheduledBatch,
  readBatchHeader,
  RecordCursor,
  type Codecs,
  type RecordHeader,
  type ValidatedBatch,
} from '@tidemark/record';
import {
  maxCompressibleBytes,
  type Partition,
  type RequestedRecordId,
  type SuccessfulAppend,
} from '@tidemark/replica';
import { decodePayload, readStagedRecords } from '@tidemark/schedule';
import { isStagedCompletely, replayBatches } from '../scan/replay-batches.ts';
import { FingerprintWindow } from './fingerprint-window.ts';

export interface PartitionRecordIdsOptions {
  readonly clock: Clock;
  readonly codecs: Codecs;
  /** Returns 32 random bits. */
  readonly newSeed: () => number;
  /** Called with an unexpected exception, which indicates a bug. The process must exit. */
  readonly onFatal: (cause: unknown) => void;
}

export class PartitionRecordIds {
  /** Resolves when `state` is no longer `loading`. */
  readonly loaded: Promise<void>;
  readonly #partition: Partition;
  readonly #options: PartitionRecordIdsOptions;
  readonly #sleeper: Sleeper;
  readonly #window: FingerprintWindow;
  readonly #seed: number;
  #state: 'loading' | 'ready' | Failure = 'loading';

  /** The log has no new IDs from `endOffset` on. */
  constructor(
    partition: Partition,
    endOffset: number,
    options: PartitionRecordIdsOptions,
    onResize: (bytes: number) => void,
  ) {
    this.#partition = partition;
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#window = new FingerprintWindow(onResize);
    this.#seed = options.newSeed();
    partition.appendListeners.add(this.#appended);
    this.loaded = this.#load(endOffset).catch(options.onFatal);
  }

  get state(): 'loading' | 'ready' | Failure {
    return this.#state;
  }

  get isClosed(): boolean {
    return this.#sleeper.isClosed;
  }

  close(): void {
    this.#partition.appendListeners.delete(this.#appended);
    this.#sleeper.close();
    this.#window.dropBefore(Infinity);
  }

  expire(): void {
    this.#window.dropBefore(this.#windowStartMs);
  }

  /**
   * Returns the indexes of the records whose key and ID already occur in the window, or earlier in `records`.
   */
  findRepeated(records: readonly RequestedRecordId[]): number[] {
    this.expire();
    const earlier = records.length > 1 ? new FingerprintWindow(() => undefined) : undefined;
    const repeated: number[] = [];
    for (const { index, key, id } of records) {
      const fingerprint = fingerprintRecord(this.#seed, key, id);
      if (this.#window.has(fingerprint) || earlier?.has(fingerprint) === true) repeated.push(index);
      else earlier?.add(fingerprint, index, 0, Infinity);
    }
    return repeated;
  }

  offsetOf({ key, id }: RequestedRecordId): number | undefined {
    return this.#window.offsetOf(fingerprintRecord(this.#seed, key, id), this.#partition.localLog.nextOffset);
  }

  get #windowMs(): number {
    return this.#partition.settings.log.recordIdWindowMs!;
  }

  get #windowStartMs(): number {
    return wallTimeAgo(this.#options.clock, this.#windowMs);
  }

  /**
   * Loads the IDs of the current window. It reads only the local log, because producing must not depend on
   * the object store.
   */
  async #load(endOffset: number): Promise<void> {
    const partition = this.#partition;
    const { localLog } = partition;
    const range = {
      from: localLog.firstOffsetWrittenSince(this.#windowStartMs),
      to: Math.min(endOffset, localLog.nextOffset),
    };
    const failed = await replayBatches({ ...this.#options, partition }, range, this.#sleeper, (batch) =>
      this.#addBatch(batch, 'replayed'),
    );
    this.#state = failed ?? 'ready';
    if (failed !== undefined) this.close();
  }

  readonly #appended = (
    bytes: Uint8Array,
    batches: readonly ValidatedBatch[],
    { written }: SuccessfulAppend,
  ): void => {
    if (batches.every(({ hasRecordId }) => hasRecordId === false)) return;
    for (const { at, sizeBytes } of batches) this.#addBatch(bytes.subarray(at, at + sizeBytes), 'appended');
    // If the write fails, the log drops the batches. Discard the fingerprints then, so that the producer's
    // retries are not mistaken for duplicates.
    written.catch(() => this.close());
  };

  #addBatch(batch: Uint8Array, origin: 'appended' | 'replayed'): void {
    const { clock, codecs } = this.#options;
    const [partition, nowMs, windowMs] = [this.#partition, clock.wallMs(), this.#windowMs];
    const windowStartMs = this.#windowStartMs;
    const add = (key: Uint8Array | null, headers: readonly RecordHeader[], offset: number): void => {
      const stored = findStoredRecordId(headers, partition.topicId);
      // Ignore IDs that are older than the window. A scheduled record is appended a second time when it is
      // due, which can be long after its ID has expired.
      if (stored === undefined || stored.storedMs < windowStartMs) return;
      // A job that has become due or was resent is still known by the offset at which it was added.
      const isMoved = headers.some((each) => claimsDerivedJobId(each, partition.topicId));
      this.#window.add(
        fingerprintRecord(this.#seed, key, stored.id),
        (isMoved ? formerJobOffset(headers) : undefined) ?? offset,
        Math.min(stored.storedMs, nowMs),
        windowMs,
      );
    };
    const header = readBatchHeader(batch);
    if (isScheduledBatch(header)) {
      const staged = readStagedRecords(batch, codecs);
      for (const { payload, source, offset } of isFailure(staged) ? [] : staged) {
        const { key, headers } = decodePayload(payload);
        if (origin === 'appended' || isStagedCompletely(partition, source, offset)) add(key, headers, offset);
      }
    } else if (!header.isTransactional) {
      // A larger batch was compressed by its producer, so it has no IDs, and would block the event loop.
      const maxInflatedBytes = maxCompressibleBytes(header.compression);
      const cursor = new RecordCursor({ codecs, checkCrcs: false, maxInflatedBytes });
      cursor.load(batch);
      while (cursor.next()) if (cursor.headerCount > 0) add(cursor.key(), cursor.headers(), cursor.offset);
    }
  }
}
