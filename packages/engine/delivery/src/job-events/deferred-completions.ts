// The changes of a queue's state that are left for its next write. If there is none, the next leader replays their events.
//
// So a completion needs no write of the state, and a delivery waits for one commit and not for two: the state can be stored at the same time as the
// events if it leaves out the jobs that were just completed.

import { mergeBatches, type JobOutcome, type ShareStateChange, type StateBatch } from '@tidemark/queue';

const hasFinished = ({ state, acknowledgedPriority }: StateBatch): boolean =>
  state === 'acknowledged' || acknowledgedPriority !== undefined;

export class DeferredCompletions {
  /** The latest change. It has only the batches that are not stored yet. */
  #last: ShareStateChange | undefined;
  #isStored = true;

  /** Whether `split` can be used. Other events change more than the finished records. */
  allows(outcomes: readonly JobOutcome[]): boolean {
    const isCompletion = ({ detail: { type } }: JobOutcome): boolean =>
      type === 'completed' || type === 'report';
    return this.#last !== undefined && outcomes.length > 0 && outcomes.every(isCompletion);
  }

  /** Returns what can be stored before the events of `change` are committed. Those of earlier changes must be. */
  split(change: ShareStateChange): ShareStateChange {
    const { startOffset, completeCount, batches } = this.#last!;
    this.#last = { ...change, batches: change.batches.filter(hasFinished) };
    this.#isStored = false;
    const others = change.batches.filter((batch) => !hasFinished(batch));
    return { startOffset, completeCount, batches: mergeBatches(batches, others, startOffset) };
  }

  /** Keeps all of `change` for the next write, which must not begin before its events are committed. */
  hold(change: ShareStateChange | undefined): void {
    const all = this.whole(change);
    if (all === undefined) return;
    this.#last = all;
    this.#isStored = false;
  }

  /** Returns `change` with all that was left out. */
  whole(change: ShareStateChange | undefined): ShareStateChange | undefined {
    const left = this.#isStored ? undefined : this.#last;
    this.#isStored = true;
    const latest = change ?? left;
    if (latest !== undefined) this.#last = { ...latest, batches: [] };
    if (left === undefined || change === undefined) return latest;
    return { ...change, batches: mergeBatches(left.batches, change.batches, change.startOffset) };
  }
}
