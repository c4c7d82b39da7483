// Collects what a new leader finds in the event log after the checkpoint of its share partition.
//
// Contract: the leader applies `change` to the checkpoint, and then replays `events`. A change overwrites the
// states of its records, so it does no harm if the checkpoint includes the first changes already.

import type { LoggedChange } from '../events/logged-change.ts';
import { mergeChanges, type ShareStateChange } from './share-state.ts';

export class StateRecovery<Event extends { readonly eventOffset: number }> {
  /** All state records read so far, merged into one change. The change always has an `eventOffset`. */
  change: ShareStateChange | undefined;
  /**
   * The events that `change` may not reflect, because a transaction was still completing a job or a write was
   * interrupted.
   */
  events: readonly Event[] = [];
  /** The highest leader epoch among the state records, or -1. */
  writerEpoch = -1;
  readonly #stateEpoch: number;

  /** State records of other epochs are from before a reset of the group's offsets, and are ignored. */
  constructor(stateEpoch: number) {
    this.#stateEpoch = stateEpoch;
  }

  /** Adds the next part of the log. The reader has set the `eventOffset` of each change. */
  add(part: { readonly changes: readonly LoggedChange[]; readonly events: readonly Event[] }): void {
    const changes = part.changes.filter(({ stateEpoch }) => stateEpoch === this.#stateEpoch);
    for (const { leaderEpoch } of changes) this.writerEpoch = Math.max(this.writerEpoch, leaderEpoch);
    this.change = mergeChanges([this.change, ...changes]);
    const from = this.change?.eventOffset ?? 0;
    this.events = [...this.events, ...part.events].filter(({ eventOffset }) => eventOffset >= from);
  }
}
