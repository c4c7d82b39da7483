// An event loop that a test turns by hand.

import type { EventLoop } from '@tidemark/async';

export class ManualLoop implements EventLoop {
  readonly #nextTurn: (() => void)[] = [];
  readonly #thisTurn: (() => void)[] = [];

  get isIdle(): boolean {
    return this.#nextTurn.length === 0;
  }

  nextTurn(callback: () => void): void {
    this.#nextTurn.push(callback);
  }

  afterMicrotasks(callback: () => void): void {
    this.#thisTurn.unshift(callback);
  }

  /** Yields the callbacks of one turn. The caller runs each of them, and then its microtasks. */
  *callbacks(): Iterable<(isAccepting?: boolean) => void> {
    this.#thisTurn.push(...this.#nextTurn.splice(0));
    while (this.#thisTurn.length > 0) yield this.#thisTurn.shift()!;
  }

  async turn(): Promise<void> {
    for (const callback of this.callbacks()) {
      callback();
      await new Promise(setImmediate);
    }
  }
}
