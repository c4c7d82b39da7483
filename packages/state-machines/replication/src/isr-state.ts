// The leader's view of a partition's in-sync replicas: the ISR committed by the controller, and at most one
// pending proposal (KIP-497, Kafka's PartitionState).
//
// While the outcome of a proposal is unknown, the members of both the committed and the proposed ISR count as
// in sync. This is the maximal ISR, and the high watermark waits for all of it. A definite rejection ends the
// proposal. After a timeout or a lost response, the same proposal is sent again. If an error shows that the
// controller has a newer state, the leader waits for the metadata.

import {
  invariant,
  type BrokerEpoch,
  type BrokerId,
  type ErrorName,
  type Failure,
  type LeaderEpoch,
  type PartitionEpoch,
} from '@tidemark/core';
import type { PartitionView } from './partition-view.ts';

export interface ProposedMember {
  readonly brokerId: BrokerId;
  /**
   * For a joining replica, the broker epoch in which it caught up. For an existing ISR member, the broker
   * epoch in the metadata.
   */
  readonly brokerEpoch: BrokerEpoch;
}

/** A request to the controller. The two epochs make it a compare-and-set. */
export interface IsrProposal {
  readonly newIsr: readonly ProposedMember[];
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
}

/** The partition state after a proposal. Compatible with the controller's `AlteredPartition`. */
interface AlteredIsr {
  readonly ok: true;
  readonly isr: readonly BrokerId[];
  readonly leaderEpoch: LeaderEpoch;
  readonly partitionEpoch: PartitionEpoch;
  readonly leaderRecoveryState: 'recovered' | 'recovering';
}

/**
 * The result of an ISR proposal. After an error that does not come from the controller (REQUEST_TIMED_OUT,
 * NETWORK_EXCEPTION), the change may or may not have been applied.
 */
export type ProposalOutcome = AlteredIsr | Failure;

/** Delay before a proposal is repeated, or before a new one after a rejection, in ms. */
export const PROPOSAL_BACKOFF_MS = 200;

interface Pending {
  readonly proposal: IsrProposal;
  /**
   * Time of the next attempt: -Infinity before the first one, Infinity while it is in flight or waits for new
   * metadata.
   */
  sendAtMs: number;
}

/** The controller checked the proposal against the current state and rejected it. Nothing has changed. */
const REJECTED: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'INELIGIBLE_REPLICA',
  'OPERATION_NOT_ATTEMPTED',
]);

/** The controller has a newer state that this broker will receive with the metadata. */
const RESOLVED_BY_METADATA: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'FENCED_LEADER_EPOCH',
  'INVALID_UPDATE_VERSION',
  'NEW_LEADER_ELECTED',
  'INVALID_REQUEST',
  'UNKNOWN_TOPIC_ID',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'STALE_BROKER_EPOCH',
  'BROKER_ID_NOT_REGISTERED',
]);

export class IsrState {
  #committed: readonly BrokerId[];
  #leaving: readonly BrokerId[] = [];
  #partitionEpoch: PartitionEpoch;
  #isRecovering: boolean;
  #pending: Pending | undefined;
  #notBeforeMs = -Infinity;

  constructor(view: PartitionView) {
    this.#committed = view.isr;
    this.#partitionEpoch = view.partitionEpoch;
    this.#isRecovering = view.leaderRecoveryState === 'recovering';
  }

  get committed(): readonly BrokerId[] {
    return this.#committed;
  }

  get partitionEpoch(): PartitionEpoch {
    return this.#partitionEpoch;
  }

  /** Whether the leader was elected uncleanly and has not confirmed its ISR yet (KIP-704). */
  get isRecovering(): boolean {
    return this.#isRecovering;
  }

  get pending(): IsrProposal | undefined {
    return this.#pending?.proposal;
  }

  isCommitted(id: BrokerId): boolean {
    return this.#committed.includes(id);
  }

  /** Whether the replica is in the maximal ISR, the union of the committed ISR and the pending proposal. */
  isMaximal(id: BrokerId): boolean {
    if (this.#committed.includes(id)) return true;
    return (
      this.#pending !== undefined && this.#pending.proposal.newIsr.some(({ brokerId }) => brokerId === id)
    );
  }

  /**
   * Whether commits and deletions must wait for this replica. This applies to the maximal ISR. It also
   * applies to a replica removed by a controller response that arrived before the corresponding metadata: if
   * min.insync.replicas was raised just before, the controller may keep the replica eligible, which requires
   * that it has all committed records.
   */
  holdsBack(id: BrokerId): boolean {
    return this.isMaximal(id) || this.#leaving.includes(id);
  }

  mayPropose(nowMs: number): boolean {
    return this.#pending === undefined && nowMs >= this.#notBeforeMs;
  }

  propose(newIsr: readonly ProposedMember[], leaderEpoch: LeaderEpoch): void {
    // A second proposal would replace the pending one. The members of the replaced proposal would then no
    // longer hold back the high watermark, although the controller may still accept it.
    invariant(this.#pending === undefined, 'one ISR change is proposed at a time', { leaderEpoch });
    const proposal: IsrProposal = { newIsr, leaderEpoch, partitionEpoch: this.#partitionEpoch };
    this.#pending = { proposal, sendAtMs: -Infinity };
  }

  /** Returns the proposal if it is due. */
  takeProposal(nowMs: number): IsrProposal | undefined {
    if (this.#pending === undefined || nowMs < this.#pending.sendAtMs) return undefined;
    this.#pending.sendAtMs = Infinity;
    return this.#pending.proposal;
  }

  /**
   * The time at which the pending proposal is due to be sent, or at which the backoff before a new proposal
   * ends. Infinity if no timer is needed.
   */
  get nextSendMs(): number {
    return this.#pending?.sendAtMs ?? (this.#notBeforeMs === -Infinity ? Infinity : this.#notBeforeMs);
  }

  /** Applies metadata, unless it is older than the known state. */
  shown(view: PartitionView): void {
    this.#adopt(view);
    if (view.partitionEpoch === this.#partitionEpoch) this.#leaving = [];
  }

  /**
   * Adopts a newer state and drops the pending proposal, which can no longer be accepted. Returns false if
   * the state is not newer.
   */
  #adopt({
    isr,
    partitionEpoch,
    leaderRecoveryState,
  }: Omit<PartitionView, 'replicas' | 'leaderEpoch'>): boolean {
    if (partitionEpoch <= this.#partitionEpoch) return false;
    this.#committed = isr;
    this.#partitionEpoch = partitionEpoch;
    this.#isRecovering = leaderRecoveryState === 'recovering';
    this.#pending = undefined;
    this.#notBeforeMs = -Infinity;
    return true;
  }

  /**
   * Handles the controller's response to `proposal`, or the failure of the request. `leaderEpoch` is the
   * epoch of this leader.
   */
  onResponse(proposal: IsrProposal, outcome: ProposalOutcome, leaderEpoch: LeaderEpoch, nowMs: number): void {
    if (outcome.ok) {
      // A response with another leader epoch belongs to a new leadership, possibly of this same broker.
      // Ignore it, because the new state will arrive with the metadata.
      const isMine = outcome.leaderEpoch === leaderEpoch;
      const before = this.#committed;
      if (isMine && this.#adopt(outcome)) {
        this.#leaving = [...this.#leaving, ...before].filter((id) => !this.isCommitted(id));
        return;
      }
      if (isMine && outcome.partitionEpoch === this.#partitionEpoch && this.#pending?.proposal === proposal) {
        // The partition epoch is unchanged, so the proposal was equal to the controller's current state.
        this.#isRecovering = outcome.leaderRecoveryState === 'recovering';
        this.#settle(nowMs);
      }
      return;
    }
    if (this.#pending?.proposal !== proposal) return;
    if (REJECTED.has(outcome.error)) this.#settle(nowMs);
    else if (!RESOLVED_BY_METADATA.has(outcome.error)) this.#pending.sendAtMs = nowMs + PROPOSAL_BACKOFF_MS;
  }

  #settle(nowMs: number): void {
    this.#pending = undefined;
    this.#notBeforeMs = nowMs + PROPOSAL_BACKOFF_MS;
  }
}
