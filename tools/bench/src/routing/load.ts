// The load of the routing benchmark: one publisher, and one consumer for each queue. Every record matches the
// binding of every queue.
import { setTimeout as sleep } from 'node:timers/promises';

export const EXCHANGE = 'orders';
export const PATTERN = 'orders.*.created';
const ROUTING_KEY = 'orders.eu.created';
/** The load fails after this time without a confirmation or a delivery. */
const STALL_MS = 120_000;

export interface Topology {
  readonly queues: readonly string[];
  /** Unacknowledged deliveries of each consumer. */
  readonly prefetch: number;
  /** Called before the delivery is acknowledged. `queue` is an index of `queues`. */
  readonly onDelivery: (queue: number) => void;
}

/** A server with its queues and their consumers. */
export interface RoutingSystem {
  readonly pid: number;
  /** Resolves when the server has confirmed that the record is on disk. */
  publish(routingKey: string, value: Buffer): Promise<unknown>;
  stop(): Promise<void>;
}

export class RoutingLoad {
  readonly #value: Buffer;
  readonly #window: number;
  readonly #delivered: number[];
  #deliveries = 0;
  #published = 0;
  #confirmed = 0;

  /**
   * `window` limits the unconfirmed records. The publisher is also at most two windows ahead of the
   * consumers, so no backlog builds up.
   */
  constructor(queues: number, value: Buffer, window: number) {
    this.#delivered = new Array<number>(queues).fill(0);
    this.#value = value;
    this.#window = window;
  }

  readonly onDelivery = (queue: number): void => {
    this.#delivered[queue]! += 1;
    this.#deliveries += 1;
  };

  /**
   * Publishes for `seconds`, and waits for all deliveries. Returns their number. Throws if a queue gets too
   * many or too few.
   */
  async run(system: RoutingSystem, seconds: number): Promise<number> {
    const before = this.#deliveries;
    const endMs = performance.now() + seconds * 1_000;
    let last = { events: -1, atMs: 0 };
    while (performance.now() < endMs || this.#unconfirmed > 0 || this.#undelivered > 0) {
      const now = { events: this.#confirmed + this.#deliveries, atMs: performance.now() };
      if (now.atMs < endMs) this.#fillWindow(system);
      if (now.events > last.events) last = now;
      if (now.atMs - last.atMs > STALL_MS) throw new Error(`no progress for ${STALL_MS / 1_000} s`);
      await sleep(1);
    }
    const wrong = this.#delivered.find((count) => count !== this.#published);
    if (wrong !== undefined) throw new Error(`a queue got ${wrong} of ${this.#published} records`);
    return this.#deliveries - before;
  }

  get #unconfirmed(): number {
    return this.#published - this.#confirmed;
  }

  /** The average over the queues. */
  get #undelivered(): number {
    return this.#published - this.#deliveries / this.#delivered.length;
  }

  /** A rejected record ends the process. */
  #fillWindow(system: RoutingSystem): void {
    while (this.#unconfirmed < this.#window && this.#undelivered < 2 * this.#window) {
      this.#published += 1;
      void system.publish(ROUTING_KEY, this.#value).then(() => (this.#confirmed += 1));
    }
  }
}
