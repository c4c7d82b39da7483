// Decides whether a log accepts appends. Contract: while the disk is full, one append at a time is admitted
// as a probe. If it succeeds, the log accepts appends again.

import { failure, type Failure } from '@tidemark/core';
import { DISK_FULL_MESSAGE } from '../disk/disk-failure.ts';
import { logClosedFailure, type LogContext } from '../log-context.ts';

type DiskState = 'writable' | 'truncating' | 'full' | 'probing';

export class AppendAdmission {
  readonly #context: LogContext;
  readonly #name: string;
  #disk: DiskState = 'writable';
  isClosed = false;
  /** Number of truncations in progress or queued. */
  truncations = 0;

  constructor(context: LogContext, name: string) {
    this.#context = context;
    this.#name = name;
  }

  /** True as soon as a truncation is requested, because the log end is about to change. */
  get isTruncating(): boolean {
    return this.truncations > 0;
  }

  /** Returns the error that rejects an append, if any. Called before the append changes anything. */
  rejection(sizeBytes: number, pendingBytes: number, isUrgent: boolean): Failure | undefined {
    const { offline, limits, space, urgentPartition } = this.#context;
    if (offline !== undefined) return offline;
    if (this.isClosed) return logClosedFailure(this.#name);
    if (this.isTruncating) {
      return failure('REPLICA_NOT_AVAILABLE', `The log ${this.#name} is being truncated.`);
    }
    const isReserveAtRisk = space.level === 'exhausted' && this.#name !== urgentPartition;
    if ((this.#disk !== 'writable' && this.#disk !== 'full') || isReserveAtRisk) {
      return failure('KAFKA_STORAGE_ERROR', DISK_FULL_MESSAGE);
    }
    if (isUrgent) return undefined;
    const waiting = pendingBytes > 0 && pendingBytes + sizeBytes > limits.maxPartitionPendingBytes;
    if (waiting) return this.#tooMuch(pendingBytes, limits.maxPartitionPendingBytes, 'partition');
    const { pendingBytes: inFolder } = this.#context;
    if (inFolder > 0 && inFolder + sizeBytes > limits.maxLogDirPendingBytes) {
      return this.#tooMuch(inFolder, limits.maxLogDirPendingBytes, 'log folder');
    }
    return undefined;
  }

  /** Called when an append was queued. */
  admitted(): void {
    if (this.#disk === 'full') this.#disk = 'probing';
  }

  wrote(): void {
    this.#disk = 'writable';
  }

  /**
   * Called when a write has failed on a full disk, before the partially written bytes are truncated. Returns
   * true for the first such failure since the last successful write.
   */
  onTruncating(): boolean {
    const isNew = this.#disk === 'writable';
    this.#disk = 'truncating';
    return isNew;
  }

  full(): void {
    this.#disk = 'full';
  }

  #tooMuch(pending: number, limit: number, what: string): Failure {
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `${pending} bytes are waiting to be written to the ${what}, and the limit is ${limit}. Retry later.`,
    );
  }
}
