// Runs the controller while this node leads the quorum: decide a command, propose its records, wait for the
// commit, respond.
//
// Commands are decided in arrival order, against the image that includes all proposed but uncommitted
// records, so a burst of commands shares one write. A response is sent only after its records are committed.
// A command without records waits until everything it was decided on is committed and this node has confirmed
// that it still leads. When this node loses leadership, pending commands fail with an unknown outcome,
// because the next leader decides whether their records are committed.

import type { ListeningClock } from '@tidemark/async';
import type { BrokerConfig } from '@tidemark/config';
import {
  applyRecords,
  BrokerSessions,
  RefusedConnections,
  type Controller,
  type ControllerCommand,
  type HeartbeatResponse,
  type MetadataImage,
  type ResponseTo,
  type SessionsView,
} from '@tidemark/controller';
import {
  confirmedTime,
  failure,
  invariant,
  type BrokerEpoch,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type Prng,
  type Term,
} from '@tidemark/core';
import { encodeMetadataBatch } from '../metadata-batch.ts';
import type { MetadataState } from '../raft/metadata-state.ts';
import type { RaftQuorum } from '../raft/raft-quorum.ts';

export interface ActiveControllerOptions {
  readonly controller: Controller;
  readonly config: BrokerConfig;
  readonly quorum: Pick<
    RaftQuorum,
    'propose' | 'readIndex' | 'isServing' | 'term' | 'logEndOffset' | 'predecessor'
  >;
  readonly state: Pick<MetadataState, 'image' | 'position'>;
  /** Broker sessions do not run out while this node cannot read heartbeats. */
  readonly clock: ListeningClock;
  readonly prng: Prng;
  /**
   * Limit of commands that wait for the quorum. Beyond it, client commands fail with
   * THROTTLING_QUOTA_EXCEEDED.
   */
  readonly maxWaitingCommands: number;
  readonly sessionTimeoutMs: number;
  readonly refusedTimeoutMs: number;
  /** Whether the broker responds to round-trip probes. */
  readonly isReachable: SessionsView['isReachable'];
  /** The broker that runs in this process, if any. */
  readonly self: BrokerId | undefined;
  /** Called when this node becomes the active controller and when it stops being it. */
  readonly onActive: (isActive: boolean) => void;
}

/** A decided command that waits for the quorum. */
interface Waiting {
  /** The command completes once all offsets below this one are applied. */
  readonly endOffset: number;
  /** Offset of the first record, if the command has records. `after` is the image with them applied. */
  readonly baseOffset: number | undefined;
  readonly after: MetadataImage | undefined;
  readonly respond: () => void;
  readonly abandon: () => void;
}

export class ActiveController {
  readonly sessions: BrokerSessions;
  /** Refused connections observed while this node is not the active controller. */
  readonly refusals: RefusedConnections;
  readonly #options: ActiveControllerOptions;
  /** Term in which this node is the active controller; undefined while it is not. */
  #term: Term | undefined;
  /**
   * The commands that wait for a commit, in the order in which they were decided, which is also offset order.
   */
  #waiting: Waiting[] = [];
  #isClosing = false;
  /** Resolvers of `close`, called when no command waits. */
  #whenDrained: (() => void)[] = [];

  constructor(options: ActiveControllerOptions) {
    this.#options = options;
    const { sessionTimeoutMs, refusedTimeoutMs, isReachable } = options;
    this.sessions = new BrokerSessions(sessionTimeoutMs, refusedTimeoutMs, isReachable);
    this.refusals = new RefusedConnections(options.refusedTimeoutMs);
  }

  /** The image with all decided records, committed or not. */
  get pendingImage(): MetadataImage {
    return this.#waiting.findLast(({ after }) => after !== undefined)?.after ?? this.#options.state.image;
  }

  /** Term in which this node is the active controller; undefined while it is not. */
  get term(): Term | undefined {
    return this.#term;
  }

  get isActive(): boolean {
    return this.#term !== undefined;
  }

  /**
   * Activates the controller if this node leads, has committed an entry of its term and has applied the whole
   * log. Deactivates it when leadership or the term is lost.
   */
  update(): void {
    const { quorum, state, clock, self, onActive } = this.#options;
    const { isServing, term, logEndOffset } = quorum;
    if (this.#term !== undefined && (!isServing || term !== this.#term)) {
      this.#term = undefined;
      const lost = this.#waiting;
      this.#waiting = [];
      for (const { abandon } of lost) abandon();
      onActive(false);
    }
    this.#closeIfDrained();
    if (this.#isClosing) return;
    if (this.#term === undefined && isServing && state.position.endOffset === logEndOffset) {
      this.#term = term;
      const { predecessor } = quorum;
      const before = predecessor && {
        id: predecessor.leader.nodeId as number as BrokerId,
        heardMs: predecessor.atMs - clock.delayedMs,
      };
      this.sessions.reset(state.image, clock.monotonicMs(), { self, refusals: this.refusals, before });
      onActive(true);
    }
  }

  /** The image with the records at `baseOffset`, if it was computed when they were proposed. */
  imageAfter(baseOffset: Offset): MetadataImage | undefined {
    return this.#waiting.find((waiting) => waiting.baseOffset === baseOffset)?.after;
  }

  /** Called when all offsets below `endOffset` are applied. */
  applied(endOffset: Offset): void {
    const done = this.#waiting.findIndex((waiting) => waiting.endOffset > endOffset);
    const responded = this.#waiting.splice(0, done < 0 ? this.#waiting.length : done);
    for (const { respond } of responded) respond();
    this.#closeIfDrained();
    if (this.#term === undefined) this.update();
  }

  /**
   * Stops deciding commands. Resolves when all earlier commands have completed or were abandoned with the
   * leadership.
   */
  close(): Promise<void> {
    this.#isClosing = true;
    return new Promise((resolve) => {
      this.#whenDrained.push(resolve);
      this.#closeIfDrained();
    });
  }

  /**
   * Decides the command now and responds once it is committed and applied on this node. Besides the command's
   * own errors: NOT_CONTROLLER and THROTTLING_QUOTA_EXCEEDED (nothing happened), REQUEST_TIMED_OUT (the
   * outcome is unknown).
   */
  submit<C extends ControllerCommand>(command: C): Promise<ResponseTo<C> | Failure> {
    const refused = this.#rejection(command.type);
    if (refused !== undefined) return Promise.resolve(refused);
    const { controller, quorum, prng, clock } = this.#options;
    const image = this.pendingImage;
    const nextOffset = quorum.logEndOffset;
    const nowMs = clock.monotonicMs();
    const input = { image, nextOffset, prng, nowMs, wallMs: clock.wallMs(), sessions: this.sessions };
    const decided = controller.handle(command, input);
    // A rejection also waits for the earlier records to be committed, because a reason such as "the topic
    // exists" can depend on uncommitted records.
    if (!decided.ok) return this.#unchanged(command, nextOffset, decided);
    const { records, response } = decided;
    if (records.length === 0) {
      this.#touch(command, response);
      return this.#unchanged(command, nextOffset, response);
    }
    // After a restart, the timestamps in this log tell a node which time has certainly passed.
    const { bytes } = encodeMetadataBatch(records, confirmedTime(clock), 0 as LeaderEpoch);
    const proposed = quorum.propose(bytes, records.length);
    if (!proposed.ok) return Promise.resolve(proposed);
    invariant(proposed.baseOffset === nextOffset, 'records got the offsets they were decided for');
    this.#touch(command, response);
    const after = applyRecords(image, records, nextOffset);
    return this.#wait(nextOffset + records.length, response, nextOffset, after);
  }

  #rejection(type: ControllerCommand['type']): Failure | undefined {
    // Check the leadership now. It may have ended without this class being notified yet, and no command may
    // be decided after that.
    this.update();
    if (this.#term === undefined || this.#isClosing) {
      return failure('NOT_CONTROLLER', 'This node is not the active controller.');
    }
    if (NODE_COMMANDS.has(type)) return undefined;
    if (this.#waiting.length < this.#options.maxWaitingCommands) return undefined;
    return failure(
      'THROTTLING_QUOTA_EXCEEDED',
      `${this.#waiting.length} commands are waiting for the metadata log. Try again later.`,
    );
  }

  /**
   * Responds to a command that has produced no records, once everything below `endOffset` is applied. Such a
   * response reports the current state, which a deposed leader may not know. So the leader also confirms its
   * leadership with a read index.
   *
   * Heartbeats skip that confirmation because they are frequent. A deposed leader can respond to them for at
   * most one check-quorum interval, and the next leader decides every change that the broker requests.
   */
  async #unchanged<R>(command: ControllerCommand, endOffset: number, result: R): Promise<R | Failure> {
    const waited = this.#wait(endOffset, result);
    if (command.type === 'heartbeat') return waited;
    const [read, response] = await Promise.all([this.#options.quorum.readIndex(), waited]);
    return read.ok ? response : read;
  }

  #closeIfDrained(): void {
    if (!this.#isClosing || this.#waiting.length > 0) return;
    if (this.#term !== undefined) {
      this.#term = undefined;
      this.#options.onActive(false);
    }
    for (const resolve of this.#whenDrained.splice(0)) resolve();
  }

  /**
   * Updates the sending broker's session. A heartbeat or registration proves that the broker is alive, even
   * if it changes no metadata. A report of offline replicas is stored in the session.
   */
  #touch(command: ControllerCommand, response: object): void {
    const { clock, config } = this.#options;
    const nowMs = clock.monotonicMs();
    if (command.type === 'heartbeat') {
      const { brokerId, brokerEpoch, appliedOffset } = command;
      this.sessions.touch(brokerId, brokerEpoch, nowMs, appliedOffset);
      this.sessions.reportDiskSpace(brokerId, command.diskSpace);
      this.sessions.reportPartitionState(brokerId, command.partitionStateBytes ?? 0);
      if (!(response as HeartbeatResponse).fenced) this.sessions.unfenced(brokerId, this.pendingImage);
    } else if (command.type === 'registerBroker' && 'brokerEpoch' in response) {
      const epoch = response.brokerEpoch as BrokerEpoch;
      this.sessions.registered(command, epoch, this.pendingImage, config, nowMs);
      this.sessions.touch(command.brokerId, epoch, nowMs);
    } else if (command.type === 'reportOfflineReplicas') {
      this.sessions.reportOffline(command.brokerId, command.brokerEpoch, command.partitions, command.damaged);
    }
  }

  #wait<R>(endOffset: number, result: R, baseOffset?: number, after?: MetadataImage): Promise<R | Failure> {
    if (endOffset <= this.#options.state.position.endOffset) return Promise.resolve(result);
    return new Promise((resolve) => {
      this.#waiting.push({
        endOffset,
        baseOffset,
        after,
        respond: () => resolve(result),
        abandon: () => resolve(after === undefined ? noLongerActive : outcomeUnknown),
      });
    });
  }
}

/**
 * Commands that nodes send on their own, so their number is bounded by the number of nodes. They share no
 * queue or limit with the work of clients. If client load could delay them, healthy brokers would be fenced
 * and failed ones would keep their leaderships.
 */
export const NODE_COMMANDS: ReadonlySet<ControllerCommand['type']> = new Set([
  'registerBroker',
  'heartbeat',
  'fenceBroker',
  'alterImpairments',
  'handOverLeaders',
  'settlePartitions',
  'repairReplicas',
  'setAwaitsReplicas',
  'alterPartition',
  'reportOfflineReplicas',
]);

const noLongerActive = failure(
  'NOT_CONTROLLER',
  'This node is no longer the active controller. Nothing was changed.',
);
const outcomeUnknown = failure(
  'REQUEST_TIMED_OUT',
  'The active controller changed before the command was committed. Check the metadata to see whether it took effect.',
);
