// Limits the number of open HTTP/2 streams over all connections. Each takes 6 to 14 KB of the heap, even if
// its call has sent nothing or has already failed. At the limit, the address with the most streams loses its
// connection with the most streams, so other clients can still make calls.

import type { ServerHttp2Session } from 'node:http2';
import { ReceiveMemory, type ReceiveAllocation } from '@tidemark/net';
import { abortSession } from './abort-session.ts';

/**
 * How many streams a connection may always gain above the limit, unless its address has lost a connection.
 */
const BYSTANDER_EXCESS = 8;

export class OpenCalls {
  /**
   * `ReceiveMemory` is reused here to choose the connection to close, with streams as the unit instead of
   * bytes. Streams of aborted connections are not counted.
   */
  readonly #live: ReceiveMemory;
  readonly #minCount: number;
  readonly #maxCount: number;
  /** The addresses that have lost a connection since the total was last within the limit. */
  readonly #suspects = new Set<string>();
  #heapCount = Infinity;
  #admittedCount = (): number => 0;
  #count = 0;
  #connectionCount = 0;
  #abandonedCount = 0;

  /** The limit is `maxCount` until `limitGrowth` lowers it. */
  constructor(minCount: number, maxCount: number) {
    this.#minCount = minCount;
    this.#maxCount = maxCount;
    this.#live = new ReceiveMemory(maxCount);
  }

  /**
   * The number of streams that take memory, including those of aborted connections that are not freed yet.
   */
  get count(): number {
    return this.#count;
  }

  /** The number of connections that were closed at the limit. */
  get abandonedCount(): number {
    return this.#abandonedCount;
  }

  /**
   * Limits the calls to their current number plus `spareCount`, which may be negative, until this method is
   * called again. A fixed limit cannot protect the heap, because the rest of the node uses it, too.
   *
   * `admittedCount` returns the number of open calls that have passed a memory limit of their own. There is
   * always room for these and `minCount` more, so a full heap alone ends no connection.
   */
  limitGrowth(spareCount: number, admittedCount: () => number): void {
    this.#heapCount = this.#count + Math.floor(spareCount);
    this.#admittedCount = admittedCount;
  }

  watch(session: ServerHttp2Session): void {
    let count = 0;
    /** How many streams this connection has gained while the total was above the limit. */
    let excessCount = 0;
    let isAborted = false;
    const allocation: ReceiveAllocation = {
      address: session.socket.remoteAddress ?? '',
      connection: session,
      abandon: () => {
        isAborted = true;
        this.#abandonedCount += 1;
        this.#suspects.add(allocation.address);
        this.#live.end(allocation);
        abortSession(session);
      },
    };
    const add = (change: number): void => {
      count += change;
      this.#count += change;
      if (!isAborted) this.#live.hold(allocation, count);
    };
    const onClose = (): void => {
      excessCount = Math.max(0, excessCount - 1);
      // Node frees a closed stream two turns of the event loop later. That matters only for an aborted
      // connection, whose streams close all at once.
      if (isAborted) setImmediate(() => setImmediate(add, -1));
      else add(-1);
    };
    this.#connectionCount += 1;
    session.once('close', () => (this.#connectionCount -= 1));
    session.on('stream', (stream) => {
      stream.on('close', onClose);
      const limit = Math.min(
        this.#maxCount,
        Math.max(this.#heapCount, this.#admittedCount() + this.#minCount),
      );
      this.#live.setLimit(limit);
      add(1);
      if (this.#count <= limit) {
        excessCount = 0;
        this.#suspects.clear();
      } else if (++excessCount > this.#allowedExcess(allocation.address) && !isAborted) allocation.abandon();
    });
  }

  /**
   * Until the streams of aborted connections are freed, many more connections may open streams. So each may
   * gain only a few, or its share of a quarter of `minCount`.
   */
  #allowedExcess(address: string): number {
    const share = this.#minCount / (4 * this.#connectionCount);
    return Math.max(share, this.#suspects.has(address) ? 1 : BYSTANDER_EXCESS);
  }
}
