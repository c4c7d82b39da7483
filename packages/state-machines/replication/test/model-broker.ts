// One broker of the model: its disk, which keeps synced data after a crash, and its process. Uses the state
// machines like the runtime: a new one for each leader epoch, truncations that take time, and batches sent
// with or without a request.

import { ModelController } from './model-controller.ts';
import type { MetadataImage } from '@tidemark/controller';
import { invariant, type BrokerEpoch, type BrokerId, type LeaderEpoch, type Offset } from '@tidemark/core';
import {
  PartitionFollower,
  PartitionLeader,
  type FollowerAcknowledgement,
  type RequestedPosition,
  type FollowerFetchResponse,
  type FollowerFetchRequest,
  type FollowerStep,
  type IsrProposal,
  type LeaderOutput,
  type LogStartNotice,
  type ProposalOutcome,
} from '@tidemark/replication';
import { EpochLog, type EpochRecord } from './epoch-log.ts';

export const LAG_MS = 1000;
const BACKOFF_MS = 50;

/** A response belongs to one incarnation of the follower, like a session. */
type PendingRequest = FollowerFetchRequest & RequestedPosition;

export type ModelMessage =
  | {
      readonly type: 'fetch';
      readonly from: number;
      readonly to: number;
      readonly request: FollowerFetchRequest & RequestedPosition;
    }
  | {
      readonly type: 'ack';
      readonly from: number;
      readonly to: number;
      readonly ack: FollowerAcknowledgement;
    }
  | { readonly type: 'deleted'; readonly from: number; readonly to: number; readonly notice: LogStartNotice }
  | {
      readonly type: 'response';
      readonly from: number;
      readonly to: number;
      readonly requested: PendingRequest;
      readonly response: FollowerFetchResponse;
      readonly records: readonly EpochRecord[];
    };

/** Effects of a broker on its environment. */
export interface ModelWorld {
  readonly nowMs: number;
  /** With flush.policy=ack only synced records are acknowledged, with os all written ones. */
  readonly isFlushed: boolean;
  send(message: ModelMessage): void;
  propose(broker: ModelBroker, proposal: IsrProposal): void;
  led(broker: ModelBroker, epoch: number): void;
  /** The leader's high watermark has advanced. */
  advanced(broker: ModelBroker, leader: PartitionLeader): void;
  /** The broker no longer has a replica. */
  dropped(broker: ModelBroker): void;
  truncating(broker: ModelBroker, to: number, losesCommitted: boolean): void;
}

export class ModelBroker {
  readonly id: number;
  log = new EpochLog();
  syncedEnd = 0;
  checkpointedHw = 0;
  /** Epoch of the running process; undefined if it is stopped. */
  brokerEpoch: BrokerEpoch | undefined;
  /** Number of images applied from the controller. */
  applied = 0;
  leader: PartitionLeader | undefined;
  follower: PartitionFollower | undefined;
  followed = -1;
  /**
   * The broker crashed and lost records that it may have acknowledged, and has not registered again since.
   */
  isDamaged = false;
  isIsolated = false;
  hw = 0;
  readonly #world: ModelWorld;
  #truncation: Extract<FollowerStep, { readonly type: 'truncate' | 'truncateFully' }> | undefined;
  /** On the leader: the accepted position of each follower, and the next offset to send. */
  readonly #pushes = new Map<number, { readonly requested: PendingRequest; next: number }>();

  constructor(id: number, world: ModelWorld) {
    this.id = id;
    this.#world = world;
  }

  get isTruncating(): boolean {
    return this.#truncation !== undefined;
  }

  get acknowledgeable(): Offset {
    return (this.#world.isFlushed ? this.syncedEnd : this.log.logEndOffset) as Offset;
  }

  apply(image: MetadataImage): void {
    invariant(!this.isTruncating, 'a truncation ends before the next metadata is looked at');
    const partition = ModelController.partitionOf(image);
    if (partition === undefined || image.broker(this.id)?.epoch !== this.brokerEpoch) return;
    if (!partition.replicas.includes(this.id as BrokerId)) {
      this.#drop();
      return;
    }
    const { nowMs } = this.#world;
    const minInsyncReplicas = ModelController.minInsyncReplicasOf(image);
    const settings = { minInsyncReplicas, replicaLagTimeMaxMs: LAG_MS };
    const brokers = (id: BrokerId) => image.broker(id);
    const epoch = partition.leaderEpoch;
    if (partition.leader === this.id) {
      if (this.leader?.leaderEpoch === epoch) {
        this.take(this.leader.metadataChanged(partition, brokers, settings, nowMs));
        return;
      }
      this.#resign();
      this.#world.led(this, epoch);
      this.log.assignLeaderEpoch(epoch);
      this.leader = new PartitionLeader({
        self: this.id as BrokerId,
        brokerEpoch: this.brokerEpoch!,
        view: partition,
        brokers,
        settings,
        epochStartOffset: this.log.logEndOffset,
        acknowledgeableEndOffset: this.acknowledgeable,
        logStartOffset: this.log.logStartOffset,
        highWatermark: this.hw as Offset,
        nowMs,
      });
      this.take(this.leader.setIsolated(this.isIsolated, nowMs));
      return;
    }
    if (partition.leader === -1) {
      this.#resign();
    } else if (this.follower?.leaderEpoch !== epoch) {
      this.#resign();
      this.followed = partition.leader;
      this.follower = new PartitionFollower({
        leaderEpoch: epoch,
        highWatermark: this.hw as Offset,
        backoffMs: BACKOFF_MS,
      });
      this.#do(this.follower.begin(this.log));
    }
  }

  produce(value: number): number {
    this.log.push({ epoch: this.leader!.leaderEpoch, value });
    this.leader!.appended(this.log.logEndOffset, this.#world.nowMs);
    this.acknowledged();
    return this.log.logEndOffset;
  }

  sync(end: number): void {
    this.syncedEnd = Math.max(this.syncedEnd, end);
    this.acknowledged();
  }

  /** Called when the acknowledgeable end may have advanced. */
  acknowledged(): void {
    const endOffset = this.acknowledgeable;
    if (this.leader !== undefined) this.take(this.leader.acknowledgeable(endOffset, this.#world.nowMs));
    if (this.follower === undefined) return;
    this.#advanceFollower();
    if (this.follower.state !== 'fetching') return;
    const { leaderEpoch } = this.follower;
    const ack = { broker: this.id as BrokerId, brokerEpoch: this.brokerEpoch!, leaderEpoch, endOffset };
    this.#world.send({ type: 'ack', from: this.id, to: this.followed, ack });
  }

  tick(): void {
    const { nowMs } = this.#world;
    if (this.leader !== undefined) this.take(this.leader.tick(nowMs));
    if (this.follower !== undefined) this.#do(this.follower.resume(this.log, nowMs));
  }

  /** Repeats the follower's request, as after a broken connection. */
  requestAgain(): void {
    if (this.follower !== undefined) this.#do(this.follower.requestAgain(this.log));
  }

  setIsolated(isIsolated: boolean): void {
    this.isIsolated = isIsolated;
    if (this.leader !== undefined) this.take(this.leader.setIsolated(isIsolated, this.#world.nowMs));
  }

  onResponse(proposal: IsrProposal, outcome: ProposalOutcome, leader: PartitionLeader): void {
    if (this.leader === leader) {
      this.take(leader.onAlterPartitionResponse(proposal, outcome, this.#world.nowMs));
    }
  }

  finishTruncation(): void {
    const step = this.#truncation;
    if (step === undefined) return;
    this.#truncation = undefined;
    if (step.type === 'truncate') this.log.truncateTo(step.to);
    else this.log.truncateFully(step.to);
    this.syncedEnd = step.type === 'truncate' ? Math.min(this.syncedEnd, this.log.logEndOffset) : step.to;
    this.checkpointedHw = Math.min(this.checkpointedHw, step.to);
    this.#do(this.follower!.truncated(this.log));
    this.hw = this.follower!.highWatermark;
  }

  receive(message: ModelMessage): void {
    const { nowMs } = this.#world;
    if (message.type === 'fetch') {
      if (this.leader === undefined) return;
      const { decision, output } = this.leader.onFollowerFetch(message.request, this.log, nowMs);
      this.take(output);
      const requested = message.request;
      if (decision.type !== 'accepted') {
        this.#respond(message.from, requested, decision, []);
        return;
      }
      this.#pushes.set(message.from, { requested, next: requested.fetchOffset });
      this.push(message.from, 3);
    } else if (message.type === 'ack') {
      if (this.leader !== undefined) this.take(this.leader.followerAcknowledged(message.ack, nowMs));
    } else if (message.type === 'deleted') {
      if (this.leader !== undefined) this.take(this.leader.followerLogStartMoved(message.notice, nowMs));
    } else {
      this.#onResponse(message);
    }
  }

  /** On the leader: sends the next records and the current offsets to a follower. */
  push(to: number, most: number): void {
    const push = this.#pushes.get(to);
    if (push === undefined || this.leader === undefined) return;
    const offsets = { highWatermark: this.leader.highWatermark, logStartOffset: this.log.logStartOffset };
    const { start, records } = this.log;
    if (push.next < start) {
      this.#pushes.delete(to);
      const { logStartOffset, logEndOffset } = this.log;
      this.#respond(to, push.requested, { type: 'outOfRange', logStartOffset, logEndOffset }, []);
      return;
    }
    const sent = records.slice(push.next - start, push.next - start + most);
    const baseOffset = push.next as Offset;
    push.next += sent.length;
    const lastEpoch = sent.at(-1)?.epoch as LeaderEpoch | undefined;
    const response: FollowerFetchResponse =
      lastEpoch === undefined
        ? { type: 'progress', ...offsets }
        : {
            type: 'batches',
            baseOffset,
            firstBatchOffset: baseOffset,
            lastEpoch,
            isIntact: true,
            ...offsets,
          };
    this.#respond(to, push.requested, response, sent);
  }

  get pushTargets(): readonly number[] {
    return [...this.#pushes.keys()];
  }

  deleteBefore(offset: number): void {
    this.log.deleteBefore(offset);
    this.checkpointedHw = Math.max(this.checkpointedHw, offset);
  }

  /** Crashes the process. Unsynced records from `end` on are lost. */
  crash(end: number): void {
    this.#truncation = undefined;
    if (end < this.acknowledgeable) this.isDamaged = true;
    this.log.crash(Math.max(end, this.log.start));
    this.syncedEnd = this.log.logEndOffset;
    this.#stop();
    this.hw = Math.min(this.checkpointedHw, this.log.logEndOffset);
  }

  stopCleanly(): void {
    this.syncedEnd = this.log.logEndOffset;
    this.checkpointedHw = this.hw;
    this.#stop();
  }

  /** Starts the process with its registered broker epoch. */
  start(brokerEpoch: BrokerEpoch): void {
    this.brokerEpoch = brokerEpoch;
    this.isDamaged = false;
  }

  take({ proposal, highWatermarkMoved }: LeaderOutput): void {
    this.hw = this.leader!.highWatermark;
    if (highWatermarkMoved) this.#world.advanced(this, this.leader!);
    if (proposal !== undefined) this.#world.propose(this, proposal);
  }

  #drop(): void {
    this.#resign();
    this.log = new EpochLog();
    this.syncedEnd = 0;
    this.checkpointedHw = 0;
    this.hw = 0;
    this.#world.dropped(this);
  }

  #stop(): void {
    this.brokerEpoch = undefined;
    this.#truncation = undefined;
    this.isIsolated = false;
    this.#resign();
  }

  #resign(): void {
    this.leader = undefined;
    this.follower = undefined;
    this.#pushes.clear();
  }

  /** A one-line summary of the process for reports. */
  get status(): string {
    const role = this.leader !== undefined ? 'leader' : (this.follower?.state ?? 'neither');
    const epoch = (this.leader ?? this.follower)?.leaderEpoch ?? -1;
    return `${role} in epoch ${epoch}, broker epoch ${this.brokerEpoch ?? -1}, ${this.applied} images`;
  }

  #onResponse({ requested, response, records }: Extract<ModelMessage, { readonly type: 'response' }>): void {
    if (this.follower === undefined || requested.brokerEpoch !== this.brokerEpoch) return;
    const step = this.follower.onResponse(requested, response, this.log, this.#world.nowMs);
    if (step.type === 'append') {
      for (const record of records) this.log.push(record);
      this.acknowledged();
    } else {
      this.#do(step);
    }
    this.#advanceFollower();
    const deletable = this.follower.deletableBefore(this.log);
    if (deletable === undefined) return;
    this.deleteBefore(deletable);
    const { leaderEpoch } = this.follower;
    const notice = { broker: this.id as BrokerId, brokerEpoch: this.brokerEpoch, leaderEpoch };
    this.#world.send({
      type: 'deleted',
      from: this.id,
      to: this.followed,
      notice: { ...notice, logStartOffset: deletable },
    });
  }

  #advanceFollower(): void {
    this.follower!.advance(this.acknowledgeable);
    this.hw = this.follower!.highWatermark;
  }

  #respond(
    to: number,
    requested: PendingRequest,
    response: FollowerFetchResponse,
    records: readonly EpochRecord[],
  ): void {
    this.#world.send({ type: 'response', from: this.id, to, requested, response, records });
  }

  #do(step: FollowerStep): void {
    if (step.type === 'truncate' || step.type === 'truncateFully') {
      this.#truncation = step;
      this.#world.truncating(this, step.to, step.losesCommitted);
    } else if (step.type === 'fetch') {
      const request = {
        ...step.position,
        broker: this.id as BrokerId,
        brokerEpoch: this.brokerEpoch!,
        leaderEpoch: this.follower!.leaderEpoch,
        acknowledgeableEnd: this.acknowledgeable,
        logStartOffset: this.log.logStartOffset,
      };
      this.#world.send({ type: 'fetch', from: this.id, to: this.followed, request });
    }
  }
}
