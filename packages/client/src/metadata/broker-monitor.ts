// Ends all calls to a broker that is gone, so that their callers turn to its successors. A broker counts as
// gone if the controller has fenced it and it has stopped responding. Silence alone proves nothing: the
// broker may have nothing to send, or the link may be slow.
import { DeadlineTimer, type Clock, type Timer } from '@tidemark/core';
import type { AbortableConnection, ConnectionObserver } from '../connection/abortable-connection.ts';
import { SLOW_RESPONSE_MS } from '../connection/connections.ts';
import { FencingWatch, type FencingWatchOptions } from './fencing-watch.ts';

/**
 * How long a fenced broker must be silent before its calls are aborted. A fenced broker may still respond,
 * for example while it starts or shuts down.
 */
const FENCED_SILENCE_MS = 500;

export class BrokerMonitor implements ConnectionObserver {
  readonly clock: Clock;
  readonly #watch: FencingWatch;
  /**
   * Map from each connection with open calls to a timer. When the timer fires, the connection joins
   * `#waiting` and the watch for fenced brokers starts. A client that makes only short calls therefore never
   * opens that watch.
   */
  readonly #busy = new Map<AbortableConnection, Timer>();
  readonly #waiting = new Set<AbortableConnection>();
  readonly #timer: DeadlineTimer;

  constructor(options: FencingWatchOptions) {
    this.clock = options.clock;
    this.#timer = new DeadlineTimer(options.clock, () => this.#check());
    this.#watch = new FencingWatch(options, () => this.#check());
  }

  onBusy(connection: AbortableConnection): void {
    const timer = this.clock.setTimer(SLOW_RESPONSE_MS, () => {
      this.#waiting.add(connection);
      this.#watch.start();
    });
    this.#busy.set(connection, timer);
    if (this.#watch.isFenced(connection.address)) this.#timer.setAt(connection.heardMs + FENCED_SILENCE_MS);
  }

  onIdle(connection: AbortableConnection): void {
    this.#busy.get(connection)?.cancel();
    this.#busy.delete(connection);
    if (this.#waiting.delete(connection) && this.#waiting.size === 0) this.#watch.stopLater();
  }

  close(): void {
    this.#timer.cancel();
    this.#watch.close();
  }

  #check(): void {
    for (const connection of [...this.#busy.keys()]) {
      if (!this.#watch.isFenced(connection.address)) continue;
      const deadlineMs = connection.heardMs + FENCED_SILENCE_MS;
      if (deadlineMs <= this.clock.monotonicMs()) connection.abort();
      else this.#timer.setAt(deadlineMs);
    }
  }
}
