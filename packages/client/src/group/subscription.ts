// The topics that a member subscribes to, by name or pattern. For the leader, also the partition counts of
// all topics of the group. Both are checked on each metadata change, and a difference from the current
// assignment triggers a rejoin.
//
// Only the leader watches for changes, so that it learns about them as soon as a broker does. Other members
// check their topics when they rejoin.
import type { Clock, TidemarkError, Timer } from '@tidemark/core';
import type { TopicInfo, TopicPartition } from '../metadata/cluster-info.ts';
import { topicPattern, topicsMatching } from '../metadata/topic-pattern.ts';
import { UnauthorizedTopics } from '../metadata/unauthorized-topics.ts';
import { topicPartitionKey, type AssignedPartition } from './assignment.ts';
import { NewPartitionTracker, type CommittedByName } from './new-partition-tracker.ts';

/** The part of the cluster metadata that subscriptions use. */
export interface TopicDirectory {
  readonly topics: Iterable<Pick<TopicInfo, 'name' | 'id' | 'internal' | 'partitions'>>;
  topic(name: string): Pick<TopicInfo, 'name' | 'id' | 'partitions'> | undefined;
  topicError(name: string): TidemarkError | undefined;
  track(names: readonly string[] | 'all'): boolean;
  keepTopics(topics: () => Iterable<string>): () => void;
  refreshed(timeoutMs: number): Promise<void>;
  onChange(listener: () => void): () => void;
  watchTopics(which: 'tracked' | 'all'): () => void;
}

/** Delay before reacting to a change, so that creating many topics causes only one or a few rebalances. */
const SETTLE_MS = 1_000;

export interface SubscriptionOptions {
  readonly wanted: readonly string[] | RegExp;
  readonly directory: TopicDirectory;
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** The group's committed offsets. Absent if new partitions are read from their start anyway. */
  readonly committed?: CommittedByName | undefined;
  /** Called if the client lacks the permission to describe a topic that it subscribes to by name. */
  readonly onRefused: (error: TidemarkError) => void;
  /** Requests a rebalance. */
  readonly onChange: (reason: string) => void;
}

/** What a member of the consumer protocol needs of its subscription. */
export type MemberSubscription = Pick<Subscription, 'close' | 'markNew' | 'ready' | 'topicsToSend' | 'watch'>;

/** Returns a subscription to these topics, for a member whose host follows the metadata itself. */
export function fixedSubscription(topics: readonly string[]): MemberSubscription {
  const sorted = topics.toSorted();
  return { ...UNWATCHED, topicsToSend: () => sorted };
}

const UNWATCHED: Omit<MemberSubscription, 'topicsToSend'> = {
  close: () => undefined,
  markNew: (added) => Promise.resolve(added),
  ready: () => Promise.resolve(),
  watch: () => undefined,
};

export class Subscription {
  readonly #options: SubscriptionOptions;
  readonly #pattern: RegExp | undefined;
  readonly #newPartitions: NewPartitionTracker;
  readonly #unauthorized: UnauthorizedTopics;
  /** Names of partitions that were created after the group started reading, as of the last `lead`. */
  newPartitions: ReadonlySet<string> = new Set();
  /** The topics last sent to the coordinator. Undefined before the first join. */
  #sentTopics: readonly string[] | undefined;
  /** Partition counts that the assignment is based on. Undefined if another member leads. */
  #assignedFor: ReadonlyMap<string, number> | undefined;
  #watched: readonly string[] = [];
  readonly #stops: readonly (() => void)[];
  #stopWatching: (() => void) | undefined;
  #settling: Timer | undefined;

  constructor(options: SubscriptionOptions) {
    this.#options = options;
    const { wanted, directory } = options;
    this.#pattern = topicPattern(wanted);
    this.#newPartitions = new NewPartitionTracker(options.committed);
    this.#unauthorized = new UnauthorizedTopics(directory, options.onRefused);
    directory.track(wanted instanceof RegExp ? 'all' : wanted);
    this.#stops = [
      directory.onChange(() => this.#check()),
      directory.keepTopics(() => (wanted instanceof RegExp ? this.#watched : [...wanted, ...this.#watched])),
    ];
    if (!(wanted instanceof RegExp)) void this.#lookUp(wanted);
  }

  /**
   * Finds out which topics exist. The first assignment may take seconds, and topics created until then are
   * new to the group. If no broker responds, `lead` reports the error.
   */
  async #lookUp(names: readonly string[]): Promise<void> {
    const { directory, timeoutMs } = this.#options;
    try {
      await directory.refreshed(timeoutMs);
    } catch {
      return;
    }
    this.#newPartitions.seeNamed(names, this.#existing(names));
  }

  #existing(names: readonly string[]): Pick<TopicInfo, 'name' | 'id' | 'partitions'>[] {
    return names.map((name) => this.#options.directory.topic(name)).filter((topic) => topic !== undefined);
  }

  /** The subscribed topics, sorted. */
  topics(): readonly string[] {
    const { wanted, directory } = this.#options;
    if (!(wanted instanceof RegExp)) return [...new Set(wanted)].sort();
    return topicsMatching(this.#pattern!, directory.topics)
      .map(({ name }) => name)
      .sort();
  }

  /**
   * Refreshes the metadata for a pattern before each join, since the leader may have discovered a topic
   * first. Rejects if no broker responds.
   */
  async ready(): Promise<void> {
    const { directory, timeoutMs } = this.#options;
    if (this.#pattern === undefined) return;
    await directory.refreshed(timeoutMs);
    this.#newPartitions.see(directory.topics, true);
  }

  /** Returns the topics to send to the coordinator. */
  topicsToSend(): readonly string[] {
    this.#sentTopics = this.topics();
    this.#assignedFor = undefined;
    this.#settling?.cancel();
    this.#settling = undefined;
    return this.#sentTopics;
  }

  /**
   * Called when this member is the leader. Returns fresh partition counts of the group's topics, without
   * topics that do not exist. `currentAssignment` contains the assigned partition counts if the assignment is
   * kept; a difference triggers a rebalance.
   */
  async lead(
    topics: readonly string[],
    currentAssignment?: ReadonlyMap<string, number>,
  ): Promise<ReadonlyMap<string, number>> {
    const { directory, timeoutMs } = this.#options;
    directory.track(topics);
    await directory.refreshed(timeoutMs);
    this.#watched = topics;
    const counts = this.#counts();
    this.#assignedFor = currentAssignment ?? counts;
    this.#stopWatching ??= directory.watchTopics(this.#pattern === undefined ? 'tracked' : 'all');
    this.#check();
    this.newPartitions = await this.#newPartitions.among(topics, this.#existing(topics));
    return counts;
  }

  /**
   * With the consumer protocol, every member evaluates its own pattern, and learns of new topics as soon as a
   * broker does.
   */
  watch(): void {
    if (this.#pattern !== undefined) this.#stopWatching ??= this.#options.directory.watchTopics('all');
  }

  /**
   * Marks the partitions that were created after the group started reading, in an assignment from the
   * coordinator. Also looks at partitions of other members, because the committed offsets are only compared
   * once.
   */
  async markNew(added: readonly TopicPartition[]): Promise<readonly AssignedPartition[]> {
    const { directory, timeoutMs, committed } = this.#options;
    if (committed === undefined) return added;
    const topics = this.topics();
    directory.track(topics);
    await directory.refreshed(timeoutMs);
    // The coordinator may know a partition before the broker that this client has queried. Check this first,
    // because the partition may appear in the metadata while `among` waits for the offsets.
    const unknown = new Set(
      added.filter(({ topic, partition }) => partition >= (directory.topic(topic)?.partitions.length ?? 0)),
    );
    const newPartitions = await this.#newPartitions.among(topics, this.#existing(topics));
    return added.map((each) =>
      unknown.has(each) || newPartitions.has(topicPartitionKey(each)) ? { ...each, isNew: true } : each,
    );
  }

  /** Another member is the leader and watches the topics. */
  follow(): void {
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }

  close(): void {
    for (const stop of this.#stops) stop();
    this.follow();
    this.#settling?.cancel();
  }

  #counts(): ReadonlyMap<string, number> {
    const { directory } = this.#options;
    const counts = new Map<string, number>();
    for (const name of this.#watched) {
      const topic = directory.topic(name);
      if (topic !== undefined) counts.set(name, topic.partitions.length);
    }
    return counts;
  }

  #check(): void {
    const { wanted } = this.#options;
    if (!(wanted instanceof RegExp)) {
      this.#unauthorized.check(wanted);
      this.#newPartitions.see(this.#existing(wanted));
    }
    if (this.#settling !== undefined || this.#change() === undefined) return;
    this.#settling = this.#options.clock.setTimer(SETTLE_MS, () => {
      this.#settling = undefined;
      const change = this.#change();
      if (change !== undefined) this.#options.onChange(change);
    });
  }

  /** Describes how the topics differ from the current assignment, or returns undefined. */
  #change(): string | undefined {
    return this.#otherMatches() ?? this.#otherCounts();
  }

  #otherMatches(): string | undefined {
    const sentTopics = this.#sentTopics;
    if (this.#pattern === undefined || sentTopics === undefined) return undefined;
    const now = this.topics();
    const come = now.filter((name) => !sentTopics.includes(name)).map((name) => `+${name}`);
    const gone = sentTopics.filter((name) => !now.includes(name)).map((name) => `-${name}`);
    if (come.length + gone.length === 0) return undefined;
    return `the topics that match the pattern have changed: ${[...come, ...gone].join(' ')}`;
  }

  #otherCounts(): string | undefined {
    const before = this.#assignedFor;
    if (before === undefined) return undefined;
    const after = this.#counts();
    const changed = this.#watched.filter((name) => before.get(name) !== after.get(name));
    if (changed.length === 0) return undefined;
    const count = (counts: ReadonlyMap<string, number>, name: string): string =>
      String(counts.get(name) ?? 'no');
    return changed
      .map((name) => `${name} has ${count(after, name)} partitions, had ${count(before, name)}`)
      .join('; ');
  }
}
