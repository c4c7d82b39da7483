// Runs asynchronous calls in named lanes. The calls of one lane run in order, and different lanes run
// concurrently.
//
// All calls share one memory limit. At the limit, the newest calls of the lane with the most waiting bytes
// fail, so a stalled lane cannot starve the other lanes.
import { TidemarkError } from '@tidemark/core';

interface WaitingCall<Item> {
  readonly item: Item | undefined;
  readonly bytes: number;
  readonly start: () => void;
  readonly fail: (error: TidemarkError) => void;
}

/** The calls that wait behind a running call. A lane exists only while one of its calls is running. */
interface Lane<Item> {
  /** The calls that `claim` has returned, the oldest first. They are not part of `waitingBytes`. */
  readonly claimed: WaitingCall<Item>[];
  /** The front of the waiting queue, in reverse order so that `pop` returns the oldest call. */
  next: WaitingCall<Item>[];
  /** The back of the waiting queue, oldest first. These calls move to `next` when `next` is empty. */
  later: WaitingCall<Item>[];
  waitingBytes: number;
}

const oldest = <Item>({ next, later }: Lane<Item>): WaitingCall<Item> | undefined => next.at(-1) ?? later[0];

function takeOldest<Item>(lane: Lane<Item>): WaitingCall<Item> | undefined {
  if (lane.next.length === 0) [lane.next, lane.later] = [lane.later.reverse(), []];
  const call = lane.next.pop();
  lane.waitingBytes -= call?.bytes ?? 0;
  return call;
}

export class CallLanes<Item = never> {
  readonly #limitBytes: number;
  readonly #lanes = new Map<string, Lane<Item>>();
  #heldBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  isIdle(name: string): boolean {
    return !this.#lanes.has(name);
  }

  /**
   * Runs `work` after the earlier calls of the lane, or synchronously if the lane is idle. Rejects with
   * THROTTLING_QUOTA_EXCEEDED, without calling `work`, if the memory limit is exceeded.
   */
  async run<T>(name: string, bytes: number, work: () => Promise<T>, item?: Item): Promise<T> {
    this.#makeRoom(name, bytes);
    this.#heldBytes += bytes;
    const busy = this.#lanes.get(name);
    const lane = busy ?? { claimed: [], next: [], later: [], waitingBytes: 0 };
    if (busy === undefined) this.#lanes.set(name, lane);
    else {
      lane.waitingBytes += bytes;
      await new Promise<void>((start, fail) => lane.later.push({ item, bytes, start, fail }));
    }
    try {
      return await work();
    } finally {
      this.#heldBytes -= bytes;
      this.#startNext(name, lane);
    }
  }

  /**
   * Lets the running call of a lane batch the work of waiting calls. Returns the items of the waiting calls
   * in order, stopping at the first call that has no item or that `accepts` rejects. Claimed calls still run
   * in their turn, but are no longer evicted at the memory limit.
   */
  claim(name: string, accepts: (item: Item) => boolean): Item[] {
    const lane = this.#lanes.get(name)!;
    const items: Item[] = [];
    for (let item = oldest(lane)?.item; item !== undefined && accepts(item); item = oldest(lane)?.item) {
      items.push(item);
      lane.claimed.push(takeOldest(lane)!);
    }
    return items;
  }

  /** Returns the item of the last call behind the running one. */
  newest(name: string): Item | undefined {
    const { claimed, next, later } = this.#lanes.get(name)!;
    return (later.at(-1) ?? next[0] ?? claimed.at(-1))?.item;
  }

  #startNext(name: string, lane: Lane<Item>): void {
    const call = lane.claimed.shift() ?? takeOldest(lane);
    if (call === undefined) this.#lanes.delete(name);
    else call.start();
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
