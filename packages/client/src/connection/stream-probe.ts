// Tells a broker that has nothing to send on a stream from one that is frozen or disconnected, by asking it
// for a response after a period of silence.
import type { Clock, Timer } from '@tidemark/core';
import { SLOW_RESPONSE_MS } from './connections.ts';
import { watchDownload } from './download-watch.ts';
import type { CallStream } from './transport.ts';

/** How long the broker may take to respond to a probe. */
const PROBE_RESPONSE_MS = 500;

export interface StreamProbeOptions {
  readonly clock: Clock;
  readonly stream: Pick<CallStream<unknown, unknown>, 'connectionBytes'>;
  /** Sends a message to which the broker responds at once. */
  readonly probe: () => void;
  /**
   * Called repeatedly while the broker neither responds nor is sending a large message. `silentMs` leaves out
   * the pauses of this process.
   */
  readonly onSilent: (silentMs: number) => void;
}

export class StreamProbe {
  readonly #options: StreamProbeOptions;
  #timer: Timer;
  #heardMs: number;
  #unanswered: { readonly isArriving: () => boolean; silentMs: number } | undefined;

  constructor(options: StreamProbeOptions) {
    this.#options = options;
    this.#heardMs = options.clock.monotonicMs();
    this.#timer = this.#listen();
  }

  /** Call this method for each message of the stream. */
  heard(): void {
    this.#heardMs = this.#options.clock.monotonicMs();
    this.#unanswered = undefined;
  }

  cancel(): void {
    this.#timer.cancel();
  }

  get #untilProbeMs(): number {
    return Math.ceil(this.#heardMs + SLOW_RESPONSE_MS - this.#options.clock.monotonicMs());
  }

  #listen(delayMs = Math.max(1, this.#untilProbeMs)): Timer {
    return this.#options.clock.setTimer(delayMs, () => {
      if (this.#untilProbeMs > 0) this.#timer = this.#listen();
      else this.#probe();
    });
  }

  #probe(): void {
    const { clock, stream, probe } = this.#options;
    this.#timer = clock.setTimer(PROBE_RESPONSE_MS, () => this.#check());
    if (this.#unanswered !== undefined) return;
    this.#unanswered = { isArriving: watchDownload(stream), silentMs: 0 };
    probe();
  }

  #check(): void {
    const unanswered = this.#unanswered;
    if (unanswered === undefined || unanswered.isArriving()) {
      if (unanswered !== undefined) unanswered.silentMs = 0;
      this.#timer = this.#listen();
      return;
    }
    unanswered.silentMs += SLOW_RESPONSE_MS + PROBE_RESPONSE_MS;
    this.#timer = this.#listen(SLOW_RESPONSE_MS);
    this.#options.onSilent(unanswered.silentMs);
  }
}
