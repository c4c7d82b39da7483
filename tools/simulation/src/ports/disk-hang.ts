// A device that stops responding. The operations that it holds neither succeed nor fail until it is released,
// while others go on.

import { type DiskOperation } from './disk-step.ts';

export class DiskHang {
  #isHeld: ((operation: DiskOperation) => boolean) | undefined;
  #waiting: (() => void)[] = [];

  get isActive(): boolean {
    return this.#isHeld !== undefined;
  }

  begin(isHeld: (operation: DiskOperation) => boolean): void {
    this.#isHeld = isHeld;
  }

  /** Returns true if the operation must not take effect now. `resume` is then called by `release`. */
  holds(operation: DiskOperation, resume: () => void): boolean {
    if (this.#isHeld?.(operation) !== true) return false;
    this.#waiting.push(resume);
    return true;
  }

  release(): void {
    this.#isHeld = undefined;
    for (const resume of this.#waiting.splice(0)) resume();
  }
}
