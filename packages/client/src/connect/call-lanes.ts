// Runs the calls of each lane one after the other, and different lanes at the same time.
//
// Contract: all calls together hold a limited number of bytes. At the limit, the newest calls of the longest lane fail, so a lane that makes no
// progress cannot keep the others out.
import { TidemarkError } from '@tidemark/core';

interface WaitingCall {
  readonly bytes: number;
  readonly start: () => void;
  readonly fail: (error: TidemarkError) => void;
}

/** Exists while one of its calls runs. */
interface Lane {
  /** The next calls, the oldest last. */
  next: WaitingCall[];
  /** The calls after those, the oldest first. */
  later: WaitingCall[];
  waitingBytes: number;
}

export class CallLanes {
  readonly #limitBytes: number;
  readonly #lanes = new Map<string, Lane>();
  #heldBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  isIdle(name: string): boolean {
    return !this.#lanes.has(name);
  }

  /** In an idle lane, `work` starts synchronously. Rejects with THROTTLING_QUOTA_EXCEEDED, without calling `work`, if there is no space. */
  async run<T>(name: string, bytes: number, work: () => Promise<T>): Promise<T> {
    this.#makeRoom(name, bytes);
    this.#heldBytes += bytes;
    const busy = this.#lanes.get(name);
    const lane = busy ?? { next: [], later: [], waitingBytes: 0 };
    if (busy === undefined) this.#lanes.set(name, lane);
    else {
      lane.waitingBytes += bytes;
      await new Promise<void>((start, fail) => lane.later.push({ bytes, start, fail }));
    }
    try {
      return await work();
    } finally {
      this.#heldBytes -= bytes;
      this.#startNext(name, lane);
    }
  }

  #startNext(name: string, lane: Lane): void {
    if (lane.next.length === 0) [lane.next, lane.later] = [lane.later.reverse(), []];
    const call = lane.next.pop();
    if (call === undefined) this.#lanes.delete(name);
    else {
      lane.waitingBytes -= call.bytes;
      call.start();
    }
  }

  #makeRoom(name: string, bytes: number): void {
    while (this.#heldBytes + bytes > this.#limitBytes) {
      let [longestName, longestBytes] = [name, (this.#lanes.get(name)?.waitingBytes ?? 0) + bytes];
      for (const [other, { waitingBytes }] of this.#lanes)
        if (waitingBytes > longestBytes) [longestName, longestBytes] = [other, waitingBytes];
      const text = `a write to ${longestName} was not sent: the writes that wait in this client exceed ${this.#limitBytes} bytes; await earlier calls before you make more`;
      const error = new TidemarkError('THROTTLING_QUOTA_EXCEEDED', text);
      if (longestName === name) throw error;
      const lane = this.#lanes.get(longestName)!;
      const newest = lane.later.pop() ?? lane.next.shift()!;
      lane.waitingBytes -= newest.bytes;
      this.#heldBytes -= newest.bytes;
      newest.fail(error);
    }
  }
}
