// Follows the metadata image: opens the logs of the partitions assigned to this node, updates their settings,
// deletes the logs of deleted or reassigned partitions, and looks up partitions for requests. Work on one
// directory runs sequentially, so that a topic that is deleted and created again never uses the old topic's
// log. A log that is damaged or has lost records is copied again once other replicas have taken over.

import {
  changedRemoteLogs,
  hasEffectiveConfigChanged,
  mayDropCopies,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
} from '@tidemark/controller';
import {
  type BrokerId,
  failure,
  type Failure,
  isFailure,
  type PartitionIndex,
  partitionName,
  type ProducerId,
  TidemarkError,
  type TopicId,
  type TopicName,
  STATE_REMEDY,
} from '@tidemark/core';
import {
  ACCEPT_LOSS_FILE,
  isDataLossError,
  isCausedByFullDisk,
  isCausedByOpenFailure,
  type HostedPartition,
  type LogManager,
  type PartitionLog,
} from '@tidemark/log';
import type { Codecs } from '@tidemark/record';
import { DirectoryTasks } from './directory-tasks.ts';
import { type LeadershipListener, type LogRestorer, Partition } from './partition.ts';
import type { LeadingReplica } from './replication/leading-replica.ts';
import type { CheckRecords } from './replication/record-checks.ts';
import type { ReplicaContext } from './replication/replica-context.ts';
import type { PartitionAddress } from './requests.ts';
import { RetiredLogs } from './retired-logs.ts';
import type { TopicSettings } from './topic-settings.ts';

/** A log that failed to open. */
export interface LogOpenFailure {
  readonly topic: TopicName;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly failure: Failure;
}

export type ReopenCondition = 'space-available' | 'later';

/** Placeholder for a partition whose log is being opened. */
class Opening {
  done: Promise<void> = Promise.resolve();
  /** Why the previous attempt failed. The replica counts as offline until one succeeds. */
  readonly failure: Failure | undefined;

  constructor(failure: Failure | undefined) {
    this.failure = failure;
  }
}

interface HostedTopic {
  readonly name: TopicName;
  readonly id: TopicId;
  settings: TopicSettings;
  readonly partitions: Map<number, Partition | Failure | Opening>;
}

export interface HostedPartitionsOptions {
  readonly context: ReplicaContext;
  readonly leaderships: LeadershipListener;
  readonly codecs: Codecs;
  readonly restorer: () => LogRestorer;
  readonly logManager: LogManager;
  readonly checkRecords: CheckRecords;
  readonly image: MetadataImage;
  /** The settings of a topic. They may depend only on its configs and those of this broker. */
  readonly settings: (image: MetadataImage, topic: TopicName) => TopicSettings;
  /** See `FirstSequenceValidator.formerProducersEnd`. */
  readonly formerProducersEnd: (topic: TopicName) => ProducerId;
  /** The number of replicas that fit into memory beside this metadata. Further ones are not opened. */
  readonly maxReplicas: (image: MetadataImage) => number;
  /** Called when a log could not be opened, reconfigured or deleted. */
  readonly onError: (cause: unknown, partition: string) => void;
}

const OPENING = failure('LEADER_NOT_AVAILABLE', 'the partition is being opened on this broker: try again');
export const NO_MEMORY = failure(
  'KAFKA_STORAGE_ERROR',
  `this broker has more replicas than fit into its memory: ${STATE_REMEDY}`,
);

export class HostedPartitions {
  readonly retired: RetiredLogs;
  readonly #options: HostedPartitionsOptions;
  readonly #topics = new Map<TopicId, HostedTopic>();
  readonly #tasks: DirectoryTasks;
  /**
   * Failures that are retried: when the disk has free space, or periodically if the operating system rejected
   * the operation.
   */
  readonly #openable = new Map<Failure, ReopenCondition>();
  /** The failures of logs that have lost records. */
  readonly #damaged = new WeakSet<Failure>();
  /** The replicas that count against `maxReplicas`, by topic ID and partition. */
  readonly #admitted = new Set<string>();
  #image: MetadataImage;
  /** Whether `#topics` reflects `#image`. */
  #isApplied = false;
  #hasLackedMemory = false;
  #closed = false;

  constructor(options: HostedPartitionsOptions) {
    this.#options = options;
    this.#image = options.image;
    this.#tasks = new DirectoryTasks(options.onError);
    const logConfig = (image: MetadataImage, topic: TopicName) => options.settings(image, topic).log;
    this.retired = new RetiredLogs({ ...options, tasks: this.#tasks, logConfig });
  }

  get image(): MetadataImage {
    return this.#image;
  }

  get #self(): BrokerId {
    return this.#options.context.self;
  }

  /** All open partitions. */
  *all(): IterableIterator<Partition> {
    for (const topic of this.#topics.values()) {
      for (const partition of topic.partitions.values()) if (partition instanceof Partition) yield partition;
    }
  }

  /** The open partitions of one topic. */
  ofTopic(name: TopicName): Partition[] {
    const id = this.#image.topicByName(name)?.id;
    const topic = id === undefined ? undefined : this.#topics.get(id);
    return [...(topic?.partitions.values() ?? [])].filter((each) => each instanceof Partition);
  }

  /** All partitions that failed to open, with the reason. */
  *unopened(): IterableIterator<LogOpenFailure> {
    for (const { name, id, partitions } of this.#topics.values()) {
      for (const [index, hosted] of partitions) {
        const why = hosted instanceof Opening ? hosted.failure : hosted;
        if (why === undefined || why instanceof Partition) continue;
        yield { topic: name, topicId: id, partition: index as PartitionIndex, failure: why };
      }
    }
  }

  /**
   * Retries opening logs: with 'space-available' the logs that failed because the disk was full, and with
   * 'later' the logs whose failure an operator can repair.
   */
  openAgain(when: ReopenCondition): void {
    if (this.#closed) return;
    for (const { topicId, partition, failure: why } of [...this.unopened()]) {
      if ((why === NO_MEMORY ? 'later' : this.#openable.get(why)) !== when) continue;
      const topic = this.#topics.get(topicId);
      const image = this.#partitionImage(topicId, partition);
      if (topic !== undefined && image !== undefined) this.#open(topic, image, why);
    }
    for (const [why, retry] of this.#openable) if (retry === when) this.#openable.delete(why);
  }

  /** Applies an image. Logs are opened and deleted in the background; `settled` waits for that. */
  apply(image: MetadataImage): void {
    if (this.#closed) return;
    const previous = this.#image;
    this.#image = image;
    // This comes first, because a new topic may need the name of a retired directory.
    this.retired.release();
    // Apply the remote log states before any role changes, so that a new leader knows what its predecessors
    // have uploaded.
    for (const { topicId, partition } of changedRemoteLogs(image, previous)) {
      const open = this.#topics.get(topicId)?.partitions.get(partition);
      if (open instanceof Partition) open.remoteLogChanged();
    }
    const isConfigKnown = this.#isApplied && !hasEffectiveConfigChanged(image, previous, this.#self);
    // Broker configs apply to all topics. If they are unchanged, only changed topics are processed: usually
    // one out of thousands.
    if (isConfigKnown) this.#applyTopics([...image.parts.topics.changedSince(previous.parts.topics)]);
    else this.#applyAllTopics(image);
    this.#isApplied = true;
    if (image.parts.brokers !== previous.parts.brokers) {
      for (const partition of this.all()) partition.brokersChanged();
    }
    // Requests of other brokers that arrived before this metadata can be evaluated now.
    this.#options.context.exchange.rolesChanged();
  }

  #applyAllTopics(image: MetadataImage): void {
    for (const topic of this.#topics.values()) {
      if (image.topicById(topic.id) === undefined) this.#deleteTopic(topic);
    }
    for (const topic of image.topics()) this.#applyTopic(topic, true);
  }

  /** Handles deleted topics first, because a new topic may have the same name. */
  #applyTopics(
    changes: readonly {
      readonly key: TopicId;
      readonly before: TopicImage | undefined;
      readonly after: TopicImage | undefined;
    }[],
  ): void {
    for (const { key, after } of changes) {
      const hosted = this.#topics.get(key);
      if (after === undefined && hosted !== undefined) this.#deleteTopic(hosted);
    }
    for (const { before, after } of changes) {
      if (after !== undefined) this.#applyTopic(after, after.configs !== before?.configs);
    }
  }

  #applyTopic(topic: TopicImage, hasNewConfigs: boolean): void {
    const known = this.#topics.get(topic.id);
    // Partitions recognize unchanged settings by their identity.
    const settings =
      known === undefined || hasNewConfigs ? this.#options.settings(this.#image, topic.name) : known.settings;
    const hosted: HostedTopic = known ?? {
      name: topic.name,
      id: topic.id,
      settings,
      partitions: new Map(),
    };
    hosted.settings = settings;
    this.#topics.set(topic.id, hosted);
    for (const partition of topic.partitions) {
      const open = hosted.partitions.get(partition.partition);
      if (!partition.replicas.includes(this.#self)) {
        if (open !== undefined) this.#removeReplica(hosted, partition);
        continue;
      }
      if (open instanceof Partition) {
        if (this.#isRepairDue(open, partition)) this.#repair(hosted, open, partition);
        else open.update(partition, settings);
      } else if (open === undefined) this.#open(hosted, partition);
      else if (!(open instanceof Opening) && this.#damaged.has(open) && this.#isReplaceable(partition)) {
        this.#open(hosted, partition, open);
      }
    }
  }

  /**
   * Whether a damaged replica can discard its log. It must not have fetched in the leader epoch of `image`.
   * The leader could otherwise add it to the ISR on the basis of records that it no longer has.
   */
  #isRepairDue(open: Partition, image: PartitionImage): boolean {
    if (image.leaderEpoch <= open.leaderEpoch || !this.#isReplaceable(image)) return false;
    return open.repair.sourceIn(image.isr) !== undefined;
  }

  #repair(topic: HostedTopic, open: Partition, image: PartitionImage): void {
    const { name } = open.log;
    open.close(notLeading(image));
    void this.#tasks.run(name, async () => {
      await open.localLog.close();
      await this.#discard(topic, image.partition, `The log ${name} has a damaged batch.`);
    });
    this.#open(topic, image);
  }

  #open(topic: HostedTopic, image: PartitionImage, previous?: Failure): void {
    const name = partitionName(topic.name, image.partition);
    if (previous !== undefined) this.#openable.delete(previous);
    if (!this.#admit(topic, image.partition)) return;
    const opening = new Opening(previous);
    topic.partitions.set(image.partition, opening);
    const onFailure = (cause: unknown): void => {
      const retry = isCausedByFullDisk(cause)
        ? 'space-available'
        : isCausedByOpenFailure(cause) || isDataLossError(cause)
          ? 'later'
          : undefined;
      const reported = (cause instanceof TidemarkError ? cause.message : String(cause)).replace(/\.$/, '');
      const why = isDataLossError(cause)
        ? `${cause.detail} It is copied again when another replica leads. If there is none, restore the files, or create the file ${name}/${ACCEPT_LOSS_FILE} to continue without the lost records`
        : retry === 'space-available'
          ? 'the disk is full; the broker tries again when there is free space'
          : retry === 'later'
            ? `${reported}. Fix the cause; the broker then tries again automatically`
            : `${reported}. Fix the cause and restart the broker`;
      const failed = failure('KAFKA_STORAGE_ERROR', `the log of ${name} could not be opened: ${why}`);
      if (failed.message !== previous?.message)
        this.#options.onError(isDataLossError(cause) ? TidemarkError.from(failed) : cause, name);
      // The partition was moved away in the meantime. It may also have returned and be opening again.
      if (topic.partitions.get(image.partition) !== opening) return;
      topic.partitions.set(image.partition, failed);
      if (isDataLossError(cause)) this.#damaged.add(failed);
      if (retry !== undefined) this.#openable.set(failed, retry);
    };
    opening.done = this.#tasks.run(name, () => this.#openLog(topic, image, opening).catch(onFailure));
  }

  /** Counts a replica, or leaves it closed and returns false. Its files are not touched. */
  #admit(topic: HostedTopic, index: PartitionIndex): boolean {
    const key = partitionName(topic.id, index);
    if (this.#admitted.has(key) || this.#admitted.size < this.#options.maxReplicas(this.#image)) {
      this.#admitted.add(key);
      return true;
    }
    if (!this.#hasLackedMemory)
      this.#options.onError(TidemarkError.from(NO_MEMORY), partitionName(topic.name, index));
    this.#hasLackedMemory = true;
    topic.partitions.set(index, NO_MEMORY);
    return false;
  }

  async #openLog(topic: HostedTopic, image: PartitionImage, opening: Opening): Promise<void> {
    // The topic may have been deleted, the partition moved away or the node closed while this task waited for
    // its turn or for the disk.
    const isWanted = (): boolean =>
      !this.#closed &&
      this.#topics.get(topic.id) === topic &&
      topic.partitions.get(image.partition) === opening;
    if (!isWanted()) return;
    const { logManager, context, codecs, leaderships, restorer } = this.#options;
    const name = partitionName(topic.name, image.partition);
    const log = await this.#openOrReplace(topic, image.partition);
    // After a cluster restore, the producers of the lost cluster may continue their sequences here, as may
    // the producers of a deleted topic with the same name. Tell the log which producer IDs these can be.
    const isRestored =
      this.#image.restoredPartition(topic.id, image.partition)?.copy?.isSingleTopic === false;
    await log.inheritProducers(
      isRestored ? this.#image.nextProducerId : this.#options.formerProducersEnd(topic.name),
    );
    if (!isWanted()) return;
    const { settings } = topic;
    const savedHighWatermark = logManager.savedHighWatermark(name);
    const current = this.#partitionImage(topic.id, image.partition) ?? image;
    const partition = new Partition({
      context,
      leaderships,
      restorer,
      codecs,
      topic,
      log,
      settings,
      savedHighWatermark,
      image: current,
    });
    topic.partitions.set(image.partition, partition);
    // Evaluate waiting follower requests again. The partition may have become the leader in its constructor,
    // when `findLeading` could not find it yet.
    context.exchange.rolesChanged();
  }

  async #openOrReplace(topic: HostedTopic, index: PartitionIndex): Promise<PartitionLog> {
    const { logManager } = this.#options;
    const name = partitionName(topic.name, index);
    // The directory can have another topic ID: either a full disk has prevented the removal of an earlier
    // topic, or the directory was copied here.
    const isOccupied = (logManager.topicIdOf(name) ?? topic.id) !== topic.id;
    if (isOccupied && !(await logManager.deletePartition(name))) await logManager.setAside(name);
    try {
      return await logManager.openPartition(name, topic.id, topic.settings.log);
    } catch (cause) {
      if (!isDataLossError(cause)) throw cause;
      if (await this.#acceptShortEnd(topic, index, cause.detail)) return this.#openOrReplace(topic, index);
      if (!(await this.#discard(topic, index, cause.detail))) throw cause;
    }
    return logManager.openPartition(name, topic.id, topic.settings.log);
  }

  /**
   * After the loss of a journal, every busy log lacks its last records, and copying all of them again would
   * need twice the disk space. Resolves with true if the log may now open without these records.
   */
  async #acceptShortEnd(topic: HostedTopic, index: PartitionIndex, reason: string): Promise<boolean> {
    const { logManager, onError } = this.#options;
    const name = partitionName(topic.name, index);
    const image = this.#partitionImage(topic.id, index);
    if (image === undefined || !this.#isReplaceable(image)) return false;
    if (!(await logManager.acceptShortEnd(name))) return false;
    const message = `${reason} The lost records are copied from broker ${image.leader}.`;
    onError(new TidemarkError('CORRUPT_MESSAGE', message), name);
    return true;
  }

  /**
   * Sets a closed log aside, so that the replica starts empty. Resolves with false, and does nothing, if the
   * cluster counts on its records.
   */
  async #discard(topic: HostedTopic, index: PartitionIndex, reason: string): Promise<boolean> {
    const { logManager, onError } = this.#options;
    const name = partitionName(topic.name, index);
    const image = this.#partitionImage(topic.id, index);
    if (image === undefined || !this.#isReplaceable(image)) return false;
    onError(
      new TidemarkError('CORRUPT_MESSAGE', `${reason} It is copied again from broker ${image.leader}.`),
      name,
    );
    await logManager.setAside(name);
    await logManager.deletePartition(name);
    return true;
  }

  #isReplaceable(image: PartitionImage): boolean {
    return mayDropCopies(image, { reason: 'incomplete', brokerId: this.#self });
  }

  #partitionImage(topicId: TopicId, index: number): PartitionImage | undefined {
    return this.#image.topicById(topicId)?.partitions[index];
  }

  /** The partition is now assigned to other brokers: a reassignment has completed (KIP-455). */
  #removeReplica(topic: HostedTopic, image: PartitionImage): void {
    const { partition: index, leader } = image;
    const name = partitionName(topic.name, index);
    const open = topic.partitions.get(index);
    topic.partitions.delete(index);
    this.#admitted.delete(partitionName(topic.id, index));
    const why = failure(
      'NOT_LEADER_OR_FOLLOWER',
      `${name} was moved to other brokers; its leader is broker ${leader}`,
    );
    if (open instanceof Partition) open.close(why);
    const isOpen = open instanceof Partition;
    if (isOpen && this.retired.mayDelete(image, open.isUnfinishedCopy)) this.#deleteFolder(name);
    else {
      const retired = { topic: topic.name, topicId: topic.id, partition: index };
      this.retired.add(retired, isOpen ? open.highWatermark : undefined);
    }
  }

  #deleteFolder(name: string): void {
    void this.#tasks.run(name, async () => {
      await this.#options.logManager.deletePartition(name);
    });
  }

  #deleteTopic(topic: HostedTopic): void {
    this.#topics.delete(topic.id);
    const why = failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic.name} was deleted`);
    for (const [index, partition] of topic.partitions) {
      if (partition instanceof Partition) partition.close(why);
      this.#admitted.delete(partitionName(topic.id, index));
      this.#deleteFolder(partitionName(topic.name, index));
    }
    topic.partitions.clear();
  }

  /** Resolves when no log is being opened or deleted. */
  settled(): Promise<void> {
    return this.#tasks.settled();
  }

  /** Resolves when every local partition of the topic is open or has failed to open. */
  async whenHosted(topicId: TopicId): Promise<void> {
    const opening = [...(this.#topics.get(topicId)?.partitions.values() ?? [])];
    await Promise.all(opening.flatMap((each) => (each instanceof Opening ? [each.done] : [])));
  }

  /** Finds a topic by name, id or both. */
  findTopic(name: TopicName | undefined, id: TopicId | undefined): TopicImage | Failure {
    return findTopicIn(this.#image, name, id);
  }

  find(address: PartitionAddress): Partition | Failure {
    const topic = this.findTopic(address.topic, address.topicId);
    if (isFailure(topic)) return topic;
    const hosted = this.#topics.get(topic.id)?.partitions.get(address.partition);
    if (hosted instanceof Partition) return hosted;
    if (hosted instanceof Opening) return hosted.failure ?? OPENING;
    if (hosted !== undefined) return hosted;
    const image = topic.partitions[address.partition];
    if (image === undefined) {
      return failure(
        'UNKNOWN_TOPIC_OR_PARTITION',
        `topic ${topic.name} has partitions 0 to ${topic.partitions.length - 1}, but no partition ${address.partition}`,
      );
    }
    return failure(
      'NOT_LEADER_OR_FOLLOWER',
      `${partitionName(topic.name, address.partition)} has no replica on this broker; its leader is broker ${image.leader}`,
    );
  }

  /**
   * For a follower's request in `leaderEpoch`: returns the leading replica, an error, or 'early' if this
   * broker may soon become the leader.
   */
  findLeading(
    topicId: TopicId,
    index: PartitionIndex,
    leaderEpoch: number,
  ): LeadingReplica | Failure | 'early' {
    const image = this.#partitionImage(topicId, index);
    if (image === undefined || leaderEpoch > image.leaderEpoch) return 'early';
    const hosted = this.#topics.get(topicId)?.partitions.get(index);
    if (hosted instanceof Opening) return hosted.failure ?? 'early';
    if (hosted instanceof Partition) return hosted.leading ?? (hosted.isToLead ? 'early' : notLeading(image));
    return hosted ?? notLeading(image);
  }

  /**
   * Partition directories on disk that the image does not assign to this broker, e.g. of a topic deleted just
   * before a crash.
   */
  strays(folders: readonly HostedPartition[]): readonly HostedPartition[] {
    const placed = new Map<string, TopicId>();
    for (const topic of this.#image.topics()) {
      for (const { partition, replicas } of topic.partitions) {
        if (replicas.includes(this.#self)) placed.set(partitionName(topic.name, partition), topic.id);
      }
    }
    return folders.filter(
      ({ name, topicId }) => !placed.has(name) || (topicId !== undefined && placed.get(name) !== topicId),
    );
  }

  /** Fails all waiting requests with `why`. The log folder closes the logs. */
  close(why: Failure): void {
    this.#closed = true;
    this.retired.close();
    for (const partition of this.all()) partition.close(why);
  }
}

const notLeading = ({ leader, leaderEpoch }: PartitionImage): Failure =>
  failure('NOT_LEADER_OR_FOLLOWER', `the leader is broker ${leader} in epoch ${leaderEpoch}`);

/** Finds a topic by name, id or both. */
export function findTopicIn(
  image: MetadataImage,
  name: TopicName | undefined,
  id: TopicId | undefined,
): TopicImage | Failure {
  if (id === undefined) {
    const topic = name === undefined ? undefined : image.topicByName(name);
    return (
      topic ?? failure('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name ?? ''} does not exist: create it first`)
    );
  }
  const topic = image.topicById(id);
  if (topic === undefined) {
    return failure(
      'UNKNOWN_TOPIC_ID',
      `there is no topic with the ID ${id}: it was deleted, or this broker does not know it yet`,
    );
  }
  if (name !== undefined && topic.name !== name) {
    return failure('INCONSISTENT_TOPIC_ID', `the ID ${id} belongs to topic ${topic.name}, not to ${name}`);
  }
  return topic;
}
