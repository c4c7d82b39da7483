// A node with a partition that share groups consume, and a single partition of `__share_group_state`. Replica
// 2 of the latter exists only in the metadata, so the test controls when changes are stored.

import { ListeningClock } from '@tidemark/async';
import {
  defaultCoordinatorLimits,
  ShareStateCoordinator,
  ShareStateClient,
  StateMemory,
} from '@tidemark/coordinators';
import {
  failure,
  isFailure,
  SHARE_STATE_TOPIC,
  type BrokerId,
  type NodeId,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import {
  DeadLetterWriter,
  RecordInspector,
  ShareActivator,
  SharePartitions,
  ActiveLimiterClient,
  RateLimiterClient,
  sizeOfDeliveries,
  type ShareFetchResult,
  type ShareGroupSettings,
} from '@tidemark/delivery';
import type { AcknowledgeType, AcquiredRange } from '@tidemark/queue';
import type { Codecs } from '@tidemark/record';
import { InternalProducer } from '@tidemark/replica';
import { TestPolicy } from '../../coordinators/test/test-policy.ts';
import { at, batch, codecs, ReplicaNode, SELF } from '../../replica/test/replica-node.ts';
import { readerMemory } from '../../replica/test/reader-memory.ts';

export const WRITE_TIMEOUT_MS = 5_000;
const CAPACITY_BYTES = 2 ** 32;

export class ShareNode extends ReplicaNode {
  readonly memory = readerMemory();
  #settings: ShareGroupSettings = {
    lockMs: 30_000,
    canRenew: true,
    deliveryLimit: 5,
    maxLocks: 2_000,
    maxStoredBatches: 1_000,
    maxIndexBytes: 1_000_000,
    maxStateBytes: 100_000_000,
    deadLetterTopic: undefined,
    retryDelayMs: () => 0,
    isolationLevel: 'read_uncommitted',
    rules: undefined,
    deduplicationWindowMs: 0,
  };
  topicId = '' as TopicId;
  #stateTopicId = '' as TopicId;
  readonly bugs: unknown[] = [];
  readonly retentionWarnings: string[] = [];
  readonly policy = new TestPolicy();
  #partitions: SharePartitions | undefined;
  #stateMemory: StateMemory | undefined;
  #activator: ShareActivator | undefined;
  #states: ShareStateClient | undefined;
  #coordinator: ShareStateCoordinator | undefined;

  static override async start(): Promise<ShareNode> {
    const node = new ShareNode();
    await node.open();
    node.topicId = await node.createTopic('t', { partitions: 2 });
    node.#stateTopicId = await node.createTopic(SHARE_STATE_TOPIC, {
      replicas: [1, 2],
      isr: [1],
      configs: { 'cleanup.policy': 'compact', 'min.insync.replicas': '1' },
    });
    await node.clock.advance(10);
    return node;
  }

  get settings(): ShareGroupSettings {
    return this.#settings;
  }

  set settings(settings: ShareGroupSettings) {
    this.#settings = settings;
    this.#partitions?.settingsChanged();
  }

  get shares(): SharePartitions {
    return this.#partitions!;
  }

  get states(): ShareStateClient {
    return this.#states!;
  }

  protected override beforeStart(): void {
    const onError = (cause: unknown, doing: string): unknown =>
      this.errors.push(`${doing}: ${(cause as { readonly message: string }).message}`);
    const onFatal = (cause: unknown): unknown => this.bugs.push(cause);
    const { clock } = this;
    const shared = { self: SELF, clock, image: () => this.replicas.image, onError, onFatal };
    const stateMemory = new StateMemory({ ...shared, capacityBytes: CAPACITY_BYTES });
    this.#stateMemory = stateMemory;
    this.#coordinator = new ShareStateCoordinator({
      ...shared,
      codecs: {} as Codecs,
      rateLimit: () => this.settings.rateLimit,
      maxActive: () => this.settings.maxActive,
      limits: defaultCoordinatorLimits,
      memory: stateMemory,
      pageBatches: 256,
      currentImage: () => Promise.resolve(this.replicas.image),
      cleaningMs: 600_000,
      commitTimeout: { ms: 600_000, setting: 'share.coordinator.write.timeout.ms' },
    });
    this.#coordinator.follow({ followLeaderships: (listener) => this.replicas.followLeaderships(listener) });
    const requests = {
      call: (to: NodeId) => Promise.resolve(failure('NETWORK_EXCEPTION', `node ${to} is not running`)),
      serve: () => undefined,
    };
    const { replicas } = this;
    const producer = new InternalProducer({
      ...shared,
      requests,
      replicas,
      readBarrier: () => Promise.resolve(),
    });
    producer.usePolicy(this.policy);
    const deadLetters = new DeadLetterWriter({ ...shared, requests, codecs, producer });
    this.#states = new ShareStateClient({
      ...shared,
      requests,
      ensureTopic: () => {
        const topic = this.image.topicByName(SHARE_STATE_TOPIC);
        return Promise.resolve(topic ?? failure('COORDINATOR_NOT_AVAILABLE'));
      },
      coordinator: this.#coordinator,
    });
    this.#partitions = new SharePartitions({
      stateMemory,
      listening: new ListeningClock(this.clock),
      ...shared,
      replicas: this.replicas,
      states: this.#states,
      settings: () => this.settings,
      subscribe: () => Promise.resolve(undefined),
      lacksBinding: () => false,
      eventLogs: { logOf: () => undefined, call: () => Promise.reject(new Error('there is no queue')) },
      permits: new RateLimiterClient({ ...shared, requests }, this.#coordinator),
      slots: new ActiveLimiterClient({ ...shared, requests }, this.#coordinator),
      onRetentionHeld: (_partition, { groupId, offset }) =>
        this.retentionWarnings.push(`${groupId} ${offset}`),
      codecs,
      inspector: new RecordInspector({ clock, codecs: {} as Codecs }),
      deadLetters,
      writeTimeoutMs: WRITE_TIMEOUT_MS,
      maxWaitingFetches: 100,
    });
    this.#partitions.follow();
    replicas.floors.add(this.#partitions.retention);
    this.#activator = new ShareActivator({
      ...shared,
      requests,
      coordinator: this.#coordinator,
      partitions: this.#partitions,
      settings: () => this.settings,
    });
  }

  override async close(): Promise<void> {
    await this.#activator!.close();
    this.#states!.close();
    await this.clock.settle(Promise.all([this.#partitions!.close(), this.#coordinator!.close()]));
    await super.close();
    if (this.bugs.length > 0) throw this.bugs[0];
  }

  async restart(): Promise<void> {
    await this.close();
    await this.open();
    await this.clock.advance(10);
  }

  initialize(startOffset = 0, stateEpoch = 1): Promise<unknown> {
    const id = { groupId: 'g', topicId: this.topicId, partition: 0 as PartitionIndex };
    return this.clock.settle(this.states.initialize({ ...id, startOffset, stateEpoch }));
  }

  /** Takes all memory for stored state that is still free. */
  fillStoredState(): void {
    const held = this.#stateMemory!.hold({ topicId: this.topicId, partition: 1 as PartitionIndex });
    held.loaded();
    held.resize(this.#stateMemory!.freeBytes);
  }

  /** Whether changes of the share state are stored. Otherwise they wait for replica 2. */
  store(canStore: boolean): void {
    const isr = (canStore ? [1] : [1, 2]) as BrokerId[];
    this.change({
      type: 'partitionChange',
      topicId: this.#stateTopicId,
      partition: 0 as PartitionIndex,
      isr,
    });
  }

  /** Another broker leads the consumed partition, or this one again. */
  lead(leader: number): void {
    this.change({
      type: 'partitionChange',
      topicId: this.topicId,
      partition: 0 as PartitionIndex,
      leader: leader as BrokerId,
    });
  }

  write(...values: string[]): Promise<unknown> {
    return this.produce('t', batch(...values));
  }

  /** Starts a fetch. `text` is what it has returned so far. */
  take(
    member: string,
    { maxWaitMs = 0, minBytes = 1, maxRecords = 500, endsFormerLocks = false } = {},
  ): Taking {
    const leader = this.shares.find('g', at('t'));
    if (isFailure(leader)) return { text: leader.error, cancel: () => undefined };
    const fetching = this.shares.fetch({
      member,
      memory: this.memory,
      maxWaitMs,
      minBytes,
      maxRecords,
      partitions: [leader],
      maxBytes: 1_000_000,
      isExact: false,
      endsFormerLocks,
      withMarkers: false,
    });
    const taking: Taking = { text: undefined, cancel: () => fetching.cancel() };
    void fetching.response.then((response) => {
      this.memory.release(sizeOfDeliveries(response));
      taking.text = textOf(response);
    });
    return taking;
  }

  /** Like `took`, for a member that discards what it has received from the previous leader. */
  async tookAgain(member: string): Promise<string | undefined> {
    const taking = this.take(member, { endsFormerLocks: true });
    await this.clock.advance(100);
    return taking.text;
  }

  async took(member: string, maxRecords?: number): Promise<string | undefined> {
    const taking = this.take(member, maxRecords === undefined ? {} : { maxRecords });
    await this.clock.advance(100);
    return taking.text;
  }

  accept(member: string, firstOffset: number, lastOffset = firstOffset): Promise<string> {
    return this.say(member, 'accept', firstOffset, lastOffset);
  }

  async say(
    member: string,
    type: AcknowledgeType,
    firstOffset: number,
    lastOffset = firstOffset,
  ): Promise<string> {
    const acknowledgements = [{ firstOffset, lastOffset, types: [type] }];
    const failed = await this.clock.settle(this.shares.acknowledge('g', member, at('t'), acknowledgements));
    return failed?.error ?? 'ok';
  }
}

export interface Taking {
  text: string | undefined;
  cancel(): void;
}

function textOf([result]: ShareFetchResult): string {
  if (isFailure(result)) return result.error;
  return (result?.acquired ?? [])
    .map(({ firstOffset, lastOffset, deliveryCount }: AcquiredRange) => {
      return `${firstOffset}-${lastOffset} #${deliveryCount}`;
    })
    .join(', ');
}
