// The quotas of one fetch or fetch stream. Records that a filter removes count against `consumer_byte_rate`
// as if they were sent, and the time to find them against `request_percentage`. Otherwise a filter that
// matches nothing could read the disk without limit.

import type { ScanMeter } from '@tidemark/replica';
import type { CallerQuotas } from './client-quotas.ts';

/**
 * The longest throttle time that a fetch reports, in ms. It is the length of Kafka's quota window. A
 * client with a larger debt asks again after this time, and so notices a raised quota.
 */
export const MAX_THROTTLE_MS = 10_000;
/** A throttled fetch waits at least this long, so that a client with `maxWaitMs` 0 cannot spin. */
export const MIN_THROTTLED_WAIT_MS = 500;
const SLICE_MS = 1_000;

export class ReadQuota implements ScanMeter {
  readonly #quotas: CallerQuotas;
  #hasScanned = false;

  constructor(quotas: CallerQuotas) {
    this.#quotas = quotas;
  }

  get waitMs(): number {
    const forTime = this.#hasScanned ? this.#quotas.waitMs('request_percentage') : 0;
    return Math.max(forTime, this.#quotas.waitMs('consumer_byte_rate'));
  }

  /** The bytes that `consumer_byte_rate` allows in `ms`. At least 1, and Infinity without a quota. */
  bytesIn(ms: number): number {
    return Math.max(1, Math.floor((this.#quotas.limit('consumer_byte_rate') * ms) / 1000));
  }

  /**
   * The limit for one read of a client that reads continuously. The pause after a read grows with its size,
   * and applies to all clients that share the quota.
   */
  get sliceBytes(): number {
    return this.bytesIn(SLICE_MS);
  }

  /** Resolves when the quotas allow the next read, or earlier like `CallerQuotas.ready`. */
  async ready(isClosed: () => boolean, untilMs?: number): Promise<void> {
    await this.#quotas.ready('consumer_byte_rate', isClosed, untilMs);
    if (this.#hasScanned) await this.#quotas.ready('request_percentage', isClosed, untilMs);
  }

  charge(workedMs: number, removedBytes: number): void {
    this.#hasScanned = true;
    this.#quotas.use('request_percentage', workedMs);
    this.#quotas.use('consumer_byte_rate', removedBytes);
  }

  /** Charges sent bytes to `consumer_byte_rate`, and returns the resulting throttle time in ms. */
  sent(bytes: number): number {
    return this.#quotas.use('consumer_byte_rate', bytes);
  }
}
