// Finds the leader when this replica receives no messages from one. The replica sends a join request to each
// known node in turn. The leader responds by replicating its log. Any other node responds with a leader hint,
// which the replica uses only to choose the next node to ask.

import type { NodeId } from '@tidemark/core';
import type { LeaderHint } from './message.ts';
import type { ReplicaKey } from './replica.ts';
import type { ReplicaState } from './replica-state.ts';

/** The receiver's directory id in a message to a node whose directory id is unknown. */
export const NO_DIRECTORY = '';

export class LeaderDiscovery {
  readonly #state: ReplicaState;
  #nextIndex = 0;

  constructor(state: ReplicaState) {
    this.#state = state;
  }

  /** Becomes an observer without a leader and tries the next node. */
  join(nowMs: number): void {
    this.#state.electionMs = this.#state.drawRetry(nowMs);
    this.#state.changeRole('observer', undefined);
    this.request();
  }

  request(): void {
    const to = this.#nextTarget();
    if (to !== undefined) this.#requestLog(to);
  }

  /** Sends `to` the leader that this replica knows, if any. */
  hint(to: ReplicaKey): void {
    const { outbox, leader, voters } = this.#state;
    outbox.messages.push({
      ...this.#state.envelope(to),
      type: 'leaderHint',
      leader,
      voters: voters.current,
    });
  }

  onHint({ leader }: LeaderHint): void {
    const state = this.#state;
    if (state.leader !== undefined || leader === undefined) return;
    if (state.role !== 'observer' && state.role !== 'prospective') return;
    if (leader.nodeId !== state.self.nodeId) this.#requestLog(leader);
  }

  #requestLog(to: ReplicaKey): void {
    const { outbox, log, options } = this.#state;
    outbox.messages.push({
      ...this.#state.envelope(to),
      type: 'join',
      last: log.end,
      endpoint: options.endpoint,
    });
  }

  /**
   * The next known voter or bootstrap node, in turn. Bootstrap nodes are addressed without a directory id.
   */
  #nextTarget(): ReplicaKey | undefined {
    const { self, voters, options } = this.#state;
    const named = (nodeId: NodeId): ReplicaKey => ({ nodeId, directoryId: NO_DIRECTORY });
    const known = [...voters.current, ...options.bootstrapNodes.map(named)].filter(
      ({ nodeId }) => nodeId !== self.nodeId,
    );
    return known.length === 0 ? undefined : known[this.#nextIndex++ % known.length];
  }
}
