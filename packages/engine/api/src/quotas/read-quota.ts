// The quotas of one fetch or fetch stream. Records that a filter removes count against `consumer_byte_rate`
// as if they were sent, and the time to find them against `request_percentage`. Otherwise a filter that
// matches nothing could read the disk without limit.

import type { ScanMeter } from '@tidemark/replica';
import type { CallerQuotas } from './client-quotas.ts';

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
