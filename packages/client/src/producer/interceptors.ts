// Producer hooks: before a record is sent, and when its outcome is known. Errors in hooks do not affect
// sending. The record stays unchanged and the error goes to `onError`.
import type { TidemarkError } from '@tidemark/core';
import type { ProducerRecord } from './producer-record.ts';
import type { Receipt } from './receipt.ts';

export interface ProducerInterceptor<K, V> {
  /** Returns the record to send instead. Runs before serialization and partitioning. */
  onSend?(record: ProducerRecord<K, V>): ProducerRecord<K, V>;
  /** Called with either a receipt or an error. */
  onAcknowledgement?(receipt: Receipt | undefined, error: TidemarkError | undefined): void;
}

export class InterceptorChain<K, V> {
  readonly #interceptors: readonly ProducerInterceptor<K, V>[];
  readonly #onError: (error: unknown) => void;

  constructor(interceptors: readonly ProducerInterceptor<K, V>[], onError: (error: unknown) => void) {
    this.#interceptors = interceptors;
    this.#onError = onError;
  }

  get isEmpty(): boolean {
    return this.#interceptors.length === 0;
  }

  onSend(record: ProducerRecord<K, V>): ProducerRecord<K, V> {
    let present = record;
    for (const interceptor of this.#interceptors) {
      try {
        present = interceptor.onSend?.(present) ?? present;
      } catch (error) {
        this.#onError(error);
      }
    }
    return present;
  }

  onAcknowledgement(receipt: Receipt | undefined, error: TidemarkError | undefined): void {
    for (const interceptor of this.#interceptors) {
      try {
        interceptor.onAcknowledgement?.(receipt, error);
      } catch (thrown) {
        this.#onError(thrown);
      }
    }
  }
}
