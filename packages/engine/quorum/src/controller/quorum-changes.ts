// Executes quorum changes on the quorum leader: adding, removing and updating voters, and transferring
// leadership. Each call resolves when the change has taken effect, or reports an unknown outcome.

import { Sleeper } from '@tidemark/async';
import { failure, type Clock, type Failure, type NodeId, type Offset } from '@tidemark/core';
import { isSameEndpoint, type VoterChange, type VoterUpdate } from '@tidemark/raft';
import type { AppliedOffsetWaiters } from '../applied-offset-waiters.ts';
import { type CallOrigin, timeoutFailure } from '../peer/leader-caller.ts';
import type { PeerDirectory } from '../peer/peer-directory.ts';
import type { RaftQuorum } from '../raft/raft-quorum.ts';

export interface QuorumChangesOptions {
  readonly self: NodeId;
  readonly quorum: Pick<RaftQuorum, 'proposeVoters' | 'transferLeadership' | 'term' | 'leader'>;
  readonly directory: Pick<PeerDirectory, 'outdatedAddress'>;
  readonly barriers: AppliedOffsetWaiters;
  readonly clock: Clock;
  /** Delay between two checks, in ms. */
  readonly retryBackoffMs: number;
}

type Done = { readonly ok: true } | Failure;

export class QuorumChanges {
  readonly #options: QuorumChangesOptions;
  readonly #sleeper: Sleeper;

  constructor(options: QuorumChangesOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  async changeVoters(
    change: VoterChange | VoterUpdate,
    timeoutMs: number,
    origin?: CallOrigin,
  ): Promise<Done> {
    const { clock, quorum, barriers } = this.#options;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    let proposed = quorum.proposeVoters(this.#withFormerAddress(change));
    // Retry while the new voter is still catching up. An `update` is not retried here, because its sender
    // retries it.
    while (!proposed.ok && proposed.error === 'REPLICA_NOT_AVAILABLE') {
      if (this.#sleeper.isClosed || change.type === 'update') break;
      await this.#sleeper.sleep(this.#options.retryBackoffMs);
      if (origin?.isClosed === true || clock.monotonicMs() >= deadlineMs) break;
      proposed = quorum.proposeVoters(this.#withFormerAddress(change));
    }
    if (!proposed.ok) return proposed;
    const endOffset = (proposed.baseOffset + 1) as Offset;
    if (!(await barriers.reach(endOffset, deadlineMs - clock.monotonicMs())))
      return timeoutFailure(timeoutMs);
    // The log is applied past the proposal's offset. That proves success only if the term is unchanged,
    // because a new leader may have put a different entry at that offset.
    if (quorum.term === proposed.term) return { ok: true };
    return failure(
      'REQUEST_TIMED_OUT',
      'The leader changed before the change was committed. Run `tidemark quorum status` to see the current voters.',
    );
  }

  /**
   * When a voter is added at another address than the configured one, records the configured address as a
   * former one. A removed voter can return on another host while the other nodes' configuration files still
   * name the old host.
   */
  #withFormerAddress(change: VoterChange | VoterUpdate): VoterChange | VoterUpdate {
    if (change.type !== 'add') return change;
    const former = this.#options.directory.outdatedAddress(change.voter.nodeId);
    if (former === undefined || isSameEndpoint(former, change.voter.endpoint)) return change;
    return { ...change, voter: { ...change.voter, formerEndpoints: [former] } };
  }

  async transfer(to: NodeId | undefined, timeoutMs: number): Promise<Done> {
    const { clock, quorum, self, retryBackoffMs } = this.#options;
    const begun = quorum.transferLeadership(to);
    if (!begun.ok || to === self) return begun;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (clock.monotonicMs() < deadlineMs && !this.#sleeper.isClosed) {
      const { leader } = quorum;
      if (leader !== undefined && leader.nodeId !== self) return { ok: true };
      await this.#sleeper.sleep(retryBackoffMs);
    }
    return failure('REQUEST_TIMED_OUT', `No other node became leader within ${Math.round(timeoutMs)} ms.`);
  }

  /** Ends all waits. */
  close(): void {
    this.#sleeper.close();
  }
}
