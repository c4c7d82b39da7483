// Reads the parts of one result, so that a denied request or a dead broker costs only its part.
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import type { OperationContext } from '../operation-context.ts';
import { withinBrokerTimeout } from '../records/partition-bounds.ts';

export type ReadContext = Pick<OperationContext, 'admin' | 'brokerTimeoutMs'>;

/**
 * Time added to the broker timeout, because a leader may spend the whole usual timeout counting a large
 * backlog before it responds.
 */
const GRACE_MS = 500;

export class PartialReads {
  readonly admin: Admin;
  /** The first error of an optional part. */
  gap: TidemarkError | undefined;
  readonly #timeoutMs: number;

  constructor({ admin, brokerTimeoutMs }: ReadContext) {
    this.admin = admin;
    this.#timeoutMs = brokerTimeoutMs + GRACE_MS;
  }

  /** Rejects with REQUEST_TIMED_OUT after the timeout. The request itself is not cancelled. */
  required<T>(part: string, response: Promise<T>): Promise<T> {
    return withinBrokerTimeout({ brokerTimeoutMs: this.#timeoutMs }, `the broker with ${part}`, response);
  }

  async orElse<T>(part: string, response: Promise<T>, fallback: (error: TidemarkError) => T): Promise<T> {
    try {
      return await this.required(part, response);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      this.gap ??= error;
      return fallback(error);
    }
  }

  optional<T>(part: string, response: Promise<T>): Promise<T | undefined> {
    return this.orElse<T | undefined>(part, response, () => undefined);
  }
}
