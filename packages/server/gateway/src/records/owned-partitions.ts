// Starts and stops reading partitions as the group assigns and revokes them, and reports these changes to the
// client.
//
// A revoked partition is handed over only after the client has acknowledged its records and the offset is
// committed, so that two members never process the same key at once. Partitions start independently, so a
// leaderless partition does not delay the rest.

import { unlessAborted } from '@tidemark/async';
import type { TopicPartition } from '@tidemark/client';
import type { AssignmentHandler } from '@tidemark/client/internal';
import type { TopicId } from '@tidemark/core';
import type { RecordPosition } from '@tidemark/messages';
import { stillInLog, type EarlierDelivery } from './earlier-deliveries.ts';
import type { OpenDeliveries } from './open-deliveries.ts';
import type { PartitionFeed } from './partition-feed.ts';
import type { PartitionPosition, PartitionRef, ReadingClient } from './reading-client.ts';
import type { RecordFeed } from './record-feed.ts';
import type { RecordOutbox } from './record-outbox.ts';
import { partitionKey } from './start-position.ts';

export interface OwnedPartitionsOptions {
  readonly client: ReadingClient;
  readonly outbox: RecordOutbox;
  readonly feed: RecordFeed;
  readonly deliveries: OpenDeliveries;
  readonly findCommitted: (at: PartitionRef) => Promise<PartitionPosition>;
}

/** A partition that is being read, or is about to be. */
interface Reading {
  readonly at: PartitionRef;
  /**
   * The source of the partition's records, or undefined while the committed offset is still being looked up.
   */
  feed: PartitionFeed | undefined;
}

interface Revocation {
  readonly keys: ReadonlySet<string>;
  readonly sinceMs: number;
  readonly resolve: () => void;
}

export class OwnedPartitions implements AssignmentHandler {
  readonly #options: OwnedPartitionsOptions;
  /**
   * The partitions that the group has assigned to this member. This map and the next two are keyed by
   * partition name.
   */
  readonly #owned = new Map<string, TopicPartition>();
  /** The values of `#owned`. The member skips work while it gets the same array. */
  #ownedList: readonly TopicPartition[] = [];
  readonly #assignedTopicIds = new Map<string, string>();
  readonly #readings = new Map<string, Reading>();
  readonly #starting = new Set<Promise<void>>();
  /**
   * Map from each subscribed topic to its current ID, or to undefined if the topic was deleted. The map is
   * empty until the `joined` response is sent.
   */
  readonly #topicIds = new Map<string, TopicId | undefined>();
  #unannounced: RecordPosition[] = [];
  #revocation: Revocation | undefined;
  #owesCaughtUp = false;

  constructor(options: OwnedPartitionsOptions) {
    this.#options = options;
  }

  /** The time at which the pending revocation began, or Infinity if no partition is being revoked. */
  get revokingSinceMs(): number {
    return this.#revocation?.sinceMs ?? Infinity;
  }

  start(topics: readonly string[]): void {
    const { client, deliveries } = this.#options;
    for (const topic of topics) this.#topicIds.set(topic, client.topicId(topic));
    client.watchTopics(topics, () => this.#followTopics());
    this.#reconcile();
    deliveries.inherit([...this.#readings.values()].map(({ at }) => at));
  }

  async whenStarted(): Promise<void> {
    await Promise.all(this.#starting);
  }

  /**
   * Records the topic IDs in the coordinator's assignment. `ConsumerMembership` compares partitions only by
   * name, so it would not notice that a topic was deleted and created again.
   */
  onAssignment(partitions: readonly (TopicPartition & { readonly topicId: string })[]): void {
    for (const each of partitions) this.#assignedTopicIds.set(partitionKey(each), each.topicId);
    this.#reconcile();
  }

  /**
   * Sends one `assigned` message for all partitions that have started since the last call. Call this method
   * before sending records, so that the client learns of a partition first.
   */
  announce(): void {
    if (this.#unannounced.length === 0) return;
    this.#options.outbox.send({ assigned: { positions: this.#unannounced } });
    this.#unannounced = [];
    this.#owesCaughtUp = true;
    this.#options.feed.findEnds();
  }

  /**
   * Completes a pending revocation and sends `caught_up` when their conditions are met. Call this method
   * after sending records or committing offsets.
   */
  update(): void {
    const { feed, outbox } = this.#options;
    const revocation = this.#revocation;
    this.announce();
    if (revocation !== undefined && [...revocation.keys].every((key) => this.#isFinished(key)))
      revocation.resolve();
    if (!this.#owesCaughtUp || this.#starting.size > 0 || feed.partitions.size === 0 || !feed.isCaughtUp)
      return;
    this.#owesCaughtUp = false;
    outbox.send({ caughtUp: {} });
  }

  owned(): readonly TopicPartition[] {
    return this.#ownedList;
  }

  assign(added: readonly TopicPartition[]): Promise<void> {
    for (const each of added) this.#owned.set(partitionKey(each), each);
    this.#ownedList = [...this.#owned.values()];
    this.#reconcile();
    return Promise.resolve();
  }

  async revoke(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void> {
    const { client, feed } = this.#options;
    const keys = new Set(partitions.map(partitionKey));
    for (const [key, reading] of this.#readings)
      if (keys.has(key) && reading.feed !== undefined) feed.remove(reading.feed);
    const finished = new Promise<void>((resolve) => {
      this.#revocation = { keys, resolve, sinceMs: client.context.clock.monotonicMs() };
    });
    this.update();
    try {
      await unlessAborted(finished, signal);
    } finally {
      this.#revocation = undefined;
    }
    for (const key of keys) this.#owned.delete(key);
    this.#ownedList = [...this.#owned.values()];
    this.#end([...keys], false);
  }

  lose(): Promise<void> {
    this.#owned.clear();
    this.#ownedList = [];
    this.#end([...this.#readings.keys()], true);
    return Promise.resolve();
  }

  /** Does nothing, because the end of the stream already tells the client that its partitions are gone. */
  revokeOnClose(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Resolves immediately. `lose` has already dropped all state of the lost partitions, so the member can
   * rejoin without waiting.
   */
  whenReleased(): Promise<void> {
    return Promise.resolve();
  }

  whenHere(): Promise<void> {
    return Promise.resolve();
  }

  #isFinished(key: string): boolean {
    const { deliveries } = this.#options;
    const at = {
      topicId: this.#assignedTopicIds.get(key) ?? '',
      partition: this.#owned.get(key)?.partition ?? -1,
    };
    // A partition without a ledger has sent no records on this stream yet, so only deliveries from an earlier
    // stream can be outstanding.
    return (deliveries.ledger(at)?.count ?? deliveries.earlier.list(at).length) === 0;
  }

  #followTopics(): void {
    const { client, outbox, feed } = this.#options;
    for (const [topic, before] of this.#topicIds) {
      this.#topicIds.set(topic, client.topicId(topic));
      if (before !== undefined && before !== client.topicId(topic)) outbox.send({ topicDeleted: { topic } });
    }
    this.#reconcile();
    if (this.#owesCaughtUp) feed.findEnds();
  }

  /**
   * Starts reading each assigned partition whose topic ID is the same in the coordinator's assignment and in
   * this broker's metadata, and stops reading partitions whose IDs differ. The IDs differ for a while when a
   * topic is deleted or created again.
   */
  #reconcile(): void {
    const { client, outbox, feed } = this.#options;
    const isCurrent = (at: PartitionRef): boolean =>
      at.topicId === this.#topicIds.get(at.topic) &&
      at.topicId === this.#assignedTopicIds.get(partitionKey(at));
    this.#end(
      [...this.#readings].filter(([, { at }]) => !isCurrent(at)).map(([key]) => key),
      true,
    );
    for (const [key, { topic, partition }] of this.#owned) {
      const at = { topic, partition, topicId: this.#assignedTopicIds.get(key) as TopicId };
      if (this.#readings.has(key) || !isCurrent(at)) continue;
      const reading = { at, feed: undefined };
      this.#readings.set(key, reading);
      const begun = client.retryUntilClosed(
        () => this.#begin(key, reading),
        (error) => outbox.warn(error),
      );
      const starting = client.supervise(begun).then(() => {
        this.#starting.delete(starting);
        feed.wake();
      });
      this.#starting.add(starting);
    }
  }

  async #begin(key: string, reading: Reading): Promise<void> {
    const { client, feed, deliveries, findCommitted } = this.#options;
    const { at } = reading;
    if (this.#readings.get(key) !== reading) return;
    const committed = await findCommitted(at);
    const { earlier } = deliveries;
    let checked: readonly EarlierDelivery[] = [];
    let kept = checked;
    // While `stillInLog` waits for the leader, the client may acknowledge more records from its earlier
    // stream. Repeat the check until it has covered all of them.
    while (earlier.contiguous(at, committed.offset).length > checked.length) {
      checked = earlier.contiguous(at, committed.offset);
      kept = await stillInLog(client, at, checked);
    }
    if (this.#readings.get(key) !== reading) return;
    const last = kept.at(-1);
    reading.feed = feed.add(
      last === undefined ? committed : { ...at, offset: last.offset + 1, leaderEpoch: last.leaderEpoch },
    );
    deliveries.open(reading.feed, committed.offset, kept);
    this.#unannounced.push({ topic: at.topic, partition: at.partition, offset: reading.feed.offset });
    if (this.#revocation?.keys.has(key) === true) feed.remove(reading.feed);
  }

  #end(keys: readonly string[], lost: boolean): void {
    const { feed, deliveries, outbox } = this.#options;
    const positions: RecordPosition[] = [];
    this.announce();
    for (const key of keys) {
      const reading = this.#readings.get(key);
      if (reading === undefined) continue;
      const { at } = reading;
      if (reading.feed !== undefined) {
        positions.push({
          topic: at.topic,
          partition: at.partition,
          offset: deliveries.ledger(at)!.committedOffset,
        });
        feed.remove(reading.feed);
      }
      deliveries.close(at);
      this.#readings.delete(key);
    }
    if (positions.length > 0) outbox.send({ revoked: { positions, lost } });
    feed.wake();
  }
}
