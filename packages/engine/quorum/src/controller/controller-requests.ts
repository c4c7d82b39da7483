// Requests of this node to the active controller and the quorum leader, on any node: commands, read barriers,
// forwarded reads and quorum changes. Contract: each request settles by its deadline. It is retried only if
// nothing happened or if it is idempotent. `MetadataNode` documents the errors.

import { decodeResponse, type ControllerCommand, type ResponseTo } from '@tidemark/controller';
import type { Clock, Failure, NodeId, Offset, Prng } from '@tidemark/core';
import type { Voter, VoterChange } from '@tidemark/raft';
import type { AppliedOffsetWaiters } from '../applied-offset-waiters.ts';
import {
  READ_ATTEMPT_MS,
  timeoutFailure,
  type CallOrigin,
  type LeaderCall,
  type LeaderCaller,
} from '../peer/leader-caller.ts';
import {
  decodeOffset,
  encodeCommandRequest,
  encodeForwardedRequest,
  encodeLeadershipTransfer,
  requestKinds,
} from '../peer/leader-requests.ts';
import type { PeerRequests } from '../peer/peer-requests.ts';
import { encodeVoter, encodeVoterChange } from '../peer/voter-change-codec.ts';
import type { RaftQuorum } from '../raft/raft-quorum.ts';
import { NODE_COMMANDS, type ActiveController } from './active-controller.ts';
import type { QuorumChanges } from './quorum-changes.ts';
import { TopicCreation, type TopicCreationNode } from './topic-creation.ts';

export interface ControllerRequestsOptions {
  /** The node that sends the requests. */
  readonly node: TopicCreationNode;
  readonly leader: LeaderCaller;
  /** Carries the `NODE_COMMANDS`. */
  readonly nodeCommands: Pick<PeerRequests, 'call'>;
  readonly quorum: Pick<RaftQuorum, 'readIndex' | 'term'>;
  readonly active: Pick<ActiveController, 'submit'>;
  readonly changes: QuorumChanges;
  readonly barriers: AppliedOffsetWaiters;
  readonly clock: Clock;
  readonly prng: Prng;
}

/** Everything below `offset` is applied on this node. */
export interface ReadBarrier {
  readonly ok: true;
  readonly offset: Offset;
}

/** The leader's response to a forwarded client request. */
export interface ForwardedResponse {
  readonly ok: true;
  readonly response: Uint8Array;
}

export class ControllerRequests {
  readonly #options: ControllerRequestsOptions;

  constructor(options: ControllerRequestsOptions) {
    this.#options = options;
  }

  async submit<C extends ControllerCommand>(
    command: C,
    timeoutMs: number,
    origin: CallOrigin | undefined,
  ): Promise<ResponseTo<C> | Failure> {
    if (command.type !== 'createTopics') {
      return this.#options.leader.call(timeoutMs, { ...this.#callOf(command), origin });
    }
    const creation = new TopicCreation(command, this.#options.node, this.#options.prng);
    try {
      const call = this.#callOf(creation.command, () => creation.sent());
      const response = await this.#options.leader.call(timeoutMs, {
        ...call,
        origin,
        inDoubt: (leftMs) => creation.find(leftMs),
      });
      return response as ResponseTo<C> | Failure;
    } finally {
      creation.close();
    }
  }

  async readBarrier(timeoutMs: number): Promise<ReadBarrier | Failure> {
    const deadlineMs = this.#options.clock.monotonicMs() + timeoutMs;
    const requested = await this.#options.leader.call(timeoutMs, {
      attemptMs: READ_ATTEMPT_MS,
      here: () => this.#options.quorum.readIndex(),
      kind: requestKinds.readIndex,
      body: () => new Uint8Array(0),
      read: (body) => ({ ok: true as const, offset: decodeOffset(body) }),
      inDoubt: 'repeat',
    });
    if (!requested.ok) return requested;
    const leftMs = deadlineMs - this.#options.clock.monotonicMs();
    return (await this.#options.barriers.reach(requested.offset, leftMs))
      ? requested
      : timeoutFailure(timeoutMs);
  }

  changeVoters(
    change: VoterChange,
    timeoutMs: number,
    origin: CallOrigin | undefined,
  ): Promise<{ readonly ok: true } | Failure> {
    return this.#options.leader.call<{ readonly ok: true }>(timeoutMs, {
      origin,
      here: (leftMs) => this.#options.changes.changeVoters(change, leftMs, origin),
      kind: requestKinds.changeVoters,
      body: () => encodeVoterChange(change),
      read: () => ({ ok: true }),
    });
  }

  updateVoter(voter: Voter): Promise<{ readonly ok: true } | Failure> {
    return this.#options.leader.call<{ readonly ok: true }>(READ_ATTEMPT_MS, {
      here: (leftMs) => this.#options.changes.changeVoters({ type: 'update', voter }, leftMs),
      kind: requestKinds.updateVoter,
      body: () => encodeVoter(voter),
      read: () => ({ ok: true }),
    });
  }

  transferLeadership(
    to: NodeId | undefined,
    timeoutMs: number,
    origin: CallOrigin | undefined,
  ): Promise<{ readonly ok: true } | Failure> {
    return this.#options.leader.call<{ readonly ok: true }>(timeoutMs, {
      origin,
      here: (leftMs) => this.#options.changes.transfer(to, leftMs),
      kind: requestKinds.transfer,
      body: () => encodeLeadershipTransfer(to),
      read: () => ({ ok: true }),
    });
  }

  /**
   * Forwards a client's read request to the quorum leader, with retries. `here` handles the request if this
   * node has become the leader in the meantime.
   */
  forward(
    method: string,
    request: Uint8Array,
    timeoutMs: number,
    here: () => Promise<ForwardedResponse | Failure>,
    attemptMs = READ_ATTEMPT_MS,
  ): Promise<ForwardedResponse | Failure> {
    return this.#options.leader.call<ForwardedResponse>(timeoutMs, {
      attemptMs,
      here,
      kind: requestKinds.forwarded,
      body: () => encodeForwardedRequest(method, request),
      read: (response) => ({ ok: true, response }),
      inDoubt: 'repeat',
    });
  }

  #callOf<C extends ControllerCommand>(
    command: C,
    sent: () => void = () => undefined,
  ): LeaderCall<ResponseTo<C>> {
    return {
      here: () => {
        sent();
        return this.#options.active.submit(command);
      },
      requests: NODE_COMMANDS.has(command.type) ? this.#options.nodeCommands : undefined,
      kind: requestKinds.command,
      // The request carries the current term, and only the leader of that term executes it. Otherwise a later
      // leader could execute a delayed command after newer decisions.
      body: () => {
        sent();
        return encodeCommandRequest(this.#options.quorum.term, command);
      },
      read: (body) => decodeResponse(command.type, body) as ResponseTo<C> | Failure,
      ...(isRepeatable(command) ? { inDoubt: 'repeat' as const } : {}),
    };
  }
}

const REPEATABLE: ReadonlySet<ControllerCommand['type']> = new Set([
  'registerCluster',
  'raiseMetadataVersion',
  'registerBroker',
  'heartbeat',
  'fenceBroker',
  'unfenceBroker',
  'alterPartition',
  'reportOfflineReplicas',
  'allocateProducerIds',
  'settlePartitions',
  'balanceLeaders',
]);

/**
 * Whether a command can be retried when its outcome is unknown. This holds for commands that name an
 * incarnation or epoch or that determine their own effect. It does not hold for operator commands, because
 * another client may have requested the opposite in between.
 */
function isRepeatable(command: ControllerCommand): boolean {
  return REPEATABLE.has(command.type) || ('validateOnly' in command && command.validateOnly);
}
