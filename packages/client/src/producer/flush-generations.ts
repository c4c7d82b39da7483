// Counts waiting records, so that `flush` can wait for those present now and ignore later ones. Under
// constant load, the total never reaches zero.

/** Records that were added between two calls of `left`. */
export interface FlushGeneration {
  size: number;
  /** Resolves the `left` call that closed this cohort. */
  onDrained: (() => void) | undefined;
}

export class FlushGenerations {
  /** Oldest first. The last cohort is still open. */
  readonly #cohorts: FlushGeneration[] = [{ size: 0, onDrained: undefined }];

  /** Adds a record. Pass the returned cohort to `leave`. */
  join(): FlushGeneration {
    const last = this.#cohorts.at(-1)!;
    last.size += 1;
    return last;
  }

  leave(cohort: FlushGeneration): void {
    cohort.size -= 1;
    while (this.#cohorts.length > 1 && this.#cohorts[0]!.size === 0) this.#cohorts.shift()!.onDrained?.();
  }

  /** Resolves when all records that are waiting now have left. */
  left(): Promise<void> {
    const last = this.#cohorts.at(-1)!;
    if (this.#cohorts.length === 1 && last.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      last.onDrained = resolve;
      this.#cohorts.push({ size: 0, onDrained: undefined });
    });
  }
}
