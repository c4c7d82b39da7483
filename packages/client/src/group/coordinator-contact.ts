// Follows a member's calls to its coordinator, to tell whether the member is connected. A member always has
// a recent heartbeat, so this needs no calls or timers of its own.
import { TidemarkError, type Clock } from '@tidemark/core';
import { errorFromDetail } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';

/** A coordinator holds a heartbeat for up to 5 s. After twice that time, it counts as unresponsive. */
const MAX_SILENCE_MS = 10_000;

export class CoordinatorContact {
  /** When the coordinator last accepted a call, on the monotonic clock. Undefined before the first time. */
  acceptedMs: number | undefined;
  /** The error of the latest call. Undefined if the coordinator has accepted that call. */
  error: TidemarkError | undefined;
  readonly #clock: Clock;
  readonly #onError: (error: TidemarkError) => void;
  /** The start times of the unanswered calls. */
  readonly #pending = new Set<{ readonly sentMs: number }>();

  constructor(clock: Clock, onError: (error: TidemarkError) => void) {
    this.#clock = clock;
    this.#onError = onError;
  }

  /** Whether a call has waited too long, and no other call has succeeded meanwhile. */
  get isSilent(): boolean {
    const [oldest] = this.#pending;
    if (oldest === undefined) return false;
    return this.#clock.monotonicMs() - Math.max(oldest.sentMs, this.acceptedMs ?? -Infinity) > MAX_SILENCE_MS;
  }

  /** Records the outcome of one attempt of a call, unless `signal` has ended it. */
  watch(attempt: Promise<{ readonly error: ErrorDetailOutput | null }>, signal?: AbortSignal): void {
    const call = { sentMs: this.#clock.monotonicMs() };
    this.#pending.add(call);
    const end = (error: TidemarkError | undefined): void => {
      this.#pending.delete(call);
      if (signal?.aborted === true) return;
      this.error = error;
      if (error === undefined) this.acceptedMs = this.#clock.monotonicMs();
      else this.#onError(error);
    };
    attempt.then(
      (response) => end(errorFromDetail(response.error)),
      (error: unknown) => end(TidemarkError.wrap(error)),
    );
  }
}
