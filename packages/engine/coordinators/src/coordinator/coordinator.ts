// The partitions of one internal topic that this broker coordinates: one `CoordinatedPartition` per led
// partition and leadership. Finds the partition of a request by the hash of its key, such as a group ID.
//
// Contract: call `follow` before the replica manager opens its partitions. Every request gets a response, at
// worst an error that names the coordinator. `close` responds to all waiting requests and rejects later ones.

import type { MetadataImage } from '@tidemark/controller';
import {
  failure,
  isFailure,
  coordinatorPartitionFor,
  type BrokerId,
  type Failure,
  type ShardTypes,
  type TopicName,
} from '@tidemark/core';
import { EventLoopBudget } from '@tidemark/log';
import type { Partition, LeadershipListener, LeadingReplica } from '@tidemark/replica';
import type { HeldState } from '../state/state-memory.ts';
import type { CoordinatedPartition, CoordinatorState, WithoutRequestId } from './coordinated-partition.ts';
import type { CoordinatedPartitionOptions, CoordinatorOptions } from './coordinator-options.ts';
import { immediateResponse, type PendingResponse } from './pending-requests.ts';

export interface CoordinatorConfig<P> extends CoordinatorOptions {
  readonly self: BrokerId;
  readonly topic: TopicName;
  /** What the keys stand for, for errors, such as `group`. */
  readonly keyName: string;
  /** The metadata image that the local partitions have applied. */
  readonly image: () => MetadataImage;
  /** Creates a partition with a new shard. */
  readonly open: (options: CoordinatedPartitionOptions) => P;
}

/** The state of a coordinator, as metrics report it. */
export interface CoordinatorStatus {
  readonly partitions: Readonly<Record<CoordinatorState, number>>;
  readonly waitingRequests: number;
  readonly uncommittedBytes: number;
}

interface Leadership<P> {
  readonly leading: LeadingReplica;
  readonly held: HeldState;
  readonly served: P;
}

const RESTORING = failure(
  'COORDINATOR_LOAD_IN_PROGRESS',
  'the cluster is being restored: try again, or run "tidemark restore" again if it was interrupted',
);

export class Coordinator<
  T extends ShardTypes,
  P extends CoordinatedPartition<T> = CoordinatedPartition<T>,
> implements LeadershipListener {
  readonly #config: CoordinatorConfig<P>;
  /** Map from partition index to the coordinator state of each partition that this broker currently leads. */
  readonly #led = new Map<number, Leadership<P>>();
  readonly #background: EventLoopBudget;
  #unfollow: (() => void) | undefined;
  #isClosed = false;

  constructor(config: CoordinatorConfig<P>) {
    this.#config = config;
    this.#background = new EventLoopBudget(config.clock, Infinity);
  }

  /** Subscribes to the leadership changes of `source`, a `ReplicaManager`. */
  follow(source: { followLeaderships(listener: LeadershipListener): () => void }): void {
    this.#unfollow = source.followLeaderships(this);
  }

  began(partition: Partition, leading: LeadingReplica): void {
    if (partition.topic !== this.#config.topic || this.#isClosed) return;
    // Do not load a partition that a cluster restore is still filling. The restore ends with a new leader
    // epoch, for which this method is called again.
    if (this.#config.image().clusterRestore?.isRunning === true) return;
    const held = this.#config.memory.hold({ topicId: partition.topicId, partition: partition.index });
    this.#open(partition, leading, held).begin();
  }

  /** Creates the coordinator of a partition. If its state does not fit, it is replaced by an empty one. */
  #open(partition: Partition, leading: LeadingReplica, held: HeldState): P {
    const onNoRoom = (neededBytes: number): void => {
      served.end();
      this.#open(partition, leading, held).postpone(neededBytes);
    };
    const served = this.#config.open({
      ...this.#config,
      partition,
      leading,
      held,
      onNoRoom,
      background: this.#background,
    });
    this.#led.set(partition.index, { leading, held, served });
    return served;
  }

  ended(partition: Partition, leading: LeadingReplica): void {
    const led = partition.topic === this.#config.topic ? this.#led.get(partition.index) : undefined;
    if (led?.leading !== leading) return;
    this.#led.delete(partition.index);
    led.served.end();
    led.held.release();
  }

  /** The partitions that this broker coordinates. */
  get partitions(): readonly P[] {
    return [...this.#led.values()].map(({ served }) => served);
  }

  /**
   * Returns an error if a partition with a replica on this broker has no leader, or if this broker leads it
   * but does not serve it. No broker then lists its entries, so a list without the error would make them look
   * deleted.
   */
  offlineFailure(): Failure | undefined {
    const { topic, image, self } = this.#config;
    const isServed = (at: number): boolean => this.#led.has(at) && this.served(at)!.rejection() === undefined;
    const index = (image().topicByName(topic)?.partitions ?? []).findIndex(({ leader, replicas }, at) =>
      leader === self ? !isServed(at) : leader === -1 && replicas.includes(self),
    );
    if (index < 0) return undefined;
    return failure(
      'COORDINATOR_NOT_AVAILABLE',
      `${topic}-${index} has no working leader or is not loaded yet: try again, or check the health of the cluster`,
    );
  }

  /** Sends a request to the coordinator of `key`, if it is this broker. */
  send(key: string, request: WithoutRequestId<T['request']>): PendingResponse<T['reply']['response']> {
    const found = this.find(key);
    return isFailure(found) ? immediateResponse(found) : found.send(request);
  }

  /** The partition that coordinates `key`, or an error if this broker does not lead it. */
  find(key: string): P | Failure {
    const { topic: name, keyName, image, self } = this.#config;
    const topic = image().topicByName(name);
    if (topic === undefined) {
      const message = `${name} does not exist yet: call FindCoordinator to create it`;
      return failure('COORDINATOR_NOT_AVAILABLE', message);
    }
    const index = coordinatorPartitionFor(key, topic.partitions.length);
    const led = this.#led.get(index);
    if (led !== undefined) return led.served;
    if (image().clusterRestore?.isRunning === true) return RESTORING;
    const { leader } = topic.partitions[index]!;
    if (leader === self && !this.#isClosed) {
      const message = `this broker is taking over ${name}-${index}: try again`;
      return failure('COORDINATOR_LOAD_IN_PROGRESS', message);
    }
    const target = leader === -1 ? 'which has no coordinator at the moment' : `broker ${leader} does`;
    return failure(
      'NOT_COORDINATOR',
      `this broker does not coordinate ${keyName} ${key.slice(0, 64)}, ${target}: call FindCoordinator`,
    );
  }

  /** The partition with this index, if this broker coordinates it. */
  served(index: number): P | undefined {
    return this.#led.get(index)?.served;
  }

  get status(): CoordinatorStatus {
    const partitions = { loading: 0, unloaded: 0, active: 0, failed: 0, over: 0 };
    let waitingRequests = 0;
    let uncommittedBytes = 0;
    for (const served of this.partitions) {
      partitions[served.state] += 1;
      waitingRequests += served.waitingRequests;
      uncommittedBytes += served.uncommittedBytes;
    }
    return { partitions, waitingRequests, uncommittedBytes };
  }

  /** Responds to all waiting requests. Clients then look up the coordinator again. */
  close(): void {
    this.#isClosed = true;
    this.#unfollow?.();
    for (const { served, held } of this.#led.values()) {
      served.end();
      held.release();
    }
    this.#led.clear();
  }
}
