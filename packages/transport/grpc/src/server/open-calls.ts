// Limits the number of open HTTP/2 streams over all connections. Each takes 6 to 14 KB of the heap, even if
// its call has sent nothing or has already failed. At the limit, the address with the most streams loses its
// connection with the most streams, so other clients can still make calls.

import type { ServerHttp2Session } from 'node:http2';
import { ReceiveMemory, type ReceiveAllocation } from '@tidemark/net';
import { abortSession } from './abort-session.ts';

export class OpenCalls {
  /**
   * `ReceiveMemory` is reused here to choose the connection to close, with streams as the unit instead of
   * bytes. Streams of aborted connections are not counted.
   */
  readonly #live: ReceiveMemory;
  readonly #minCount: number;
  readonly #maxCount: number;
  #count = 0;
  #connectionCount = 0;
  #abandonedCount = 0;

  /** The limit starts at `maxCount`, and `limitGrowth` moves it between the two numbers. */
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
   */
  limitGrowth(spareCount: number): void {
    const count = this.#count + Math.floor(spareCount);
    this.#live.setLimit(Math.max(this.#minCount, Math.min(count, this.#maxCount)));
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
      add(1);
      // Until the streams of aborted connections are freed, many more connections may open streams. So all
      // connections together may exceed the limit only by a quarter of `minCount`, or by one stream each.
      excessCount = this.#count > this.#live.limitBytes ? excessCount + 1 : 0;
      const share = Math.max(1, this.#minCount / (4 * this.#connectionCount));
      if (excessCount > share && !isAborted) allocation.abandon();
    });
  }
}
