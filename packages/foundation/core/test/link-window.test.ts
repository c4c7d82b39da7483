import { expect } from 'chai';
import { LinkWindow, MIN_LINK_WINDOW_BYTES } from '@tidemark/core';

const QUEUE_MS = 200;

class Transfer {
  readonly window = new LinkWindow(QUEUE_MS);
  readonly #receiptsMs: number[] = [];
  #busyUntilMs = 0;
  nowMs = 0;

  /** Keeps the window full, and returns how long the last message has waited for the link. */
  run(bytesPerMs: number, roundTripMs: number): number {
    let waitMs = 0;
    for (let count = 0; count < 2_000; count++) {
      const limitBytes = this.window.limitBytes(this.nowMs);
      const bytes = Math.min(Math.ceil(limitBytes / 2), limitBytes - this.window.flightBytes);
      if (bytes >= limitBytes / 8) {
        this.#busyUntilMs = Math.max(this.#busyUntilMs, this.nowMs) + bytes / bytesPerMs;
        waitMs = this.#busyUntilMs - this.nowMs;
        this.#receiptsMs.push(this.#busyUntilMs + roundTripMs);
        this.window.sent(this.#busyUntilMs + roundTripMs, bytes, this.nowMs);
      } else {
        this.nowMs = this.#receiptsMs.shift()!;
        this.window.confirmed(this.nowMs, this.nowMs);
      }
    }
    return waitMs;
  }
}

describe('LinkWindow', () => {
  it('keeps a short queue while bandwidth and distance change', () => {
    const transfer = new Transfer();
    for (const [bytesPerMs, roundTripMs] of [
      [1_000, 2],
      [100_000, 30],
      [250, 30],
      [10_000, 600],
    ] as const)
      expect(transfer.run(bytesPerMs, roundTripMs)).to.be.within(QUEUE_MS / 2, 1.5 * QUEUE_MS);
  });

  it('starts small again after a pause', () => {
    const window = new LinkWindow(QUEUE_MS);
    window.sent(1, 1_000_000, 0);
    window.confirmed(1, 10);
    expect(window.limitBytes(20)).to.be.above(1_000_000);
    expect(window.limitBytes(2_000)).to.equal(MIN_LINK_WINDOW_BYTES);
  });
});
