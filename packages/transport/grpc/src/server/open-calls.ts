// Limits the number of open HTTP/2 streams over all connections. Each takes about 7 KB of the heap, even if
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
  readonly #maxCount: number;
  #count = 0;
  #connectionCount = 0;
  #abandonedCount = 0;

  constructor(maxCount: number) {
    this.#maxCount = maxCount;
    this.#live = new ReceiveMemory(maxCount);
  }

  get count(): number {
    return this.#count;
  }

  /** The number of connections that were closed at the limit. */
  get abandonedCount(): number {
    return this.#abandonedCount;
  }

  watch(session: ServerHttp2Session): void {
    let count = 0;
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
    const onClose = (): void => add(-1);
    this.#connectionCount += 1;
    session.once('close', () => (this.#connectionCount -= 1));
    session.on('stream', (stream) => {
      stream.on('close', onClose);
      add(1);
      // The streams of aborted connections are freed only after this turn of the event loop, during which
      // many more connections may open streams. So while the real total is above the limit, a connection is
      // also aborted if it has more than a quarter of its equal share.
      const exceedsShare =
        this.#count > this.#maxCount && count > this.#maxCount / (4 * this.#connectionCount);
      if (exceedsShare && !isAborted) allocation.abandon();
    });
  }
}
