// A fault that the broker has dealt with, but whose cause needs an operator. It is logged, and stays in the
// health check for a while.

import { TidemarkError } from '@tidemark/core';
import type { WriterContext } from './writer-context.ts';

const REPORTED_MS = 3_600_000;

export class Incident {
  readonly #context: WriterContext;
  readonly #doing: string;
  #latest: { readonly message: string; readonly atMs: number } | undefined;

  /** `doing` names the activity in the log. */
  constructor(context: WriterContext, doing: string) {
    this.#context = context;
    this.#doing = doing;
  }

  /** The latest message, for an hour. */
  get recent(): string | undefined {
    const ageMs = this.#context.clock.monotonicMs() - (this.#latest?.atMs ?? -Infinity);
    return ageMs < REPORTED_MS ? this.#latest!.message : undefined;
  }

  report(message: string): void {
    this.#latest = { message, atMs: this.#context.clock.monotonicMs() };
    this.#context.onError(new TidemarkError('KAFKA_STORAGE_ERROR', message), this.#doing);
  }
}
