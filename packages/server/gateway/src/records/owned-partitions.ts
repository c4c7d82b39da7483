// Starts and stops reading partitions as the group assigns and revokes them, and reports these changes to the
// client.
//
// A partition that is revoked or paused is first recalled: it sends nothing until the client has acknowledged
// or released all its records. A revoked one is handed over when its offset is committed, so that two members
// do not process the same key at once. Partitions start independently, so a leaderless partition does not
// delay the rest.

import { longWork } from '@tidemark/api';
import { unlessAborted } from '@tidemark/async';
import type { TopicPartition } from '@tidemark/client';
import type { AssignmentHandler } from '@tidemark/client/internal';
import { invariant, type TopicId } from '@tidemark/core';
import type { RecordPosition } from '@tidemark/messages';
import { NONE_PAUSED, type PausedPartitions } from './consumer-join.ts';
import type { DeliveryLedger } from './delivery-ledger.ts';
import { stillInLog, type EarlierDelivery } from './earlier-deliveries.ts';
import type { CommittedPosition, GroupOffsets } from './group-offsets.ts';
import type { OpenDeliveries } from './open-deliveries.ts';
import { PartitionFeed } from './partition-feed.ts';
import type { PartitionRef, ReadingClient } from './reading-client.ts';
import type { RecordFeed } from './record-feed.ts';
import type { RecordOutbox } from './record-outbox.ts';
import type { RetryNotes } from './retry-notes.ts';
import { RevocationDeadline } from './revocation-deadline.ts';

export interface OwnedPartitionsOptions {
  readonly client: ReadingClient;
  readonly outbox: RecordOutbox;
  readonly feed: RecordFeed;
  readonly deliveries: OpenDeliveries;
  readonly processingTimeoutMs: number;
  readonly offsets: () => Pick<GroupOffsets, 'position' | 'stablePositions'>;
  readonly notes: RetryNotes | undefined;
  /** Resolves when the acknowledgements and notes so far are stored, or the stream has failed. */
  readonly commit: () => Promise<void>;
  /** See `ConsumerMembership.decline`. */
  readonly decline: (at: TopicPartition, delayMs: number) => Promise<void>;
}

/** A partition that the group has assigned to this member, now or until recently. */
interface Assigned extends TopicPartition {
  /** The topic's ID in the coordinator's latest assignment with this partition. */
  topicId: TopicId;
  isOwned: boolean;
  /**
   * The partition that is being read. It becomes a feed when its committed offset has been looked up. The
   * feed is closed while the partition is recalled.
   */
  reading: PartitionFeed | PartitionRef | undefined;
}

interface Revocation {
  readonly partitions: ReadonlySet<Assigned>;
  readonly deadline: RevocationDeadline;
  readonly resolve: () => void;
}

/** The heap of a partition in a `recalled` message that waits for the client. */
const RECALL_BYTES = 64;

const isIn = (paused: PausedPartitions, { topic, partition }: TopicPartition): boolean =>
  paused.get(topic)?.has(partition) === true;

export class OwnedPartitions implements AssignmentHandler {
  readonly #options: OwnedPartitionsOptions;
  /** By topic and partition. A member can have thousands, so they have no keys of their own. */
  readonly #assigned = new Map<string, Map<number, Assigned>>();
  /** The member skips work while it gets the same array. */
  #owned: readonly Assigned[] = [];
  readonly #starting = new Set<Promise<void>>();
  /** No partition is read before the `joined` response is sent. */
  #hasJoined = false;
  #unannounced: RecordPosition[] = [];
  #unannouncedRecalls: TopicPartition[] = [];
  #paused = NONE_PAUSED;
  /** The recalled partitions that continue when the client holds none of their records. */
  #unpaused: Set<Assigned> | undefined;
  /** The partitions that have timed out, and that the member still owns. They are not read again. */
  #timedOut: Set<Assigned> | undefined;
  #revocation: Revocation | undefined;
  /** The size of the latest assignment. Revoked partitions are owned a little longer. */
  #assignedCount = 0;
  #owesCaughtUp = false;
  /** The ends of new partitions are looked up together, when the last of them has started. */
  #needsEnds = false;

  constructor(options: OwnedPartitionsOptions) {
    this.#options = options;
  }

  get isRevoking(): boolean {
    return this.#revocation !== undefined;
  }

  isRecalled(at: TopicPartition): boolean {
    const reading = this.#find(at)?.reading;
    return reading instanceof PartitionFeed && reading.isClosed;
  }

  /** Replaces the set of paused partitions. */
  pause(paused: PausedPartitions): void {
    const before = this.#paused;
    this.#paused = paused;
    for (const entry of this.#owned) if (isIn(before, entry) !== isIn(paused, entry)) this.#steer(entry);
    this.announce();
    this.#options.feed.wake();
  }

  /**
   * Takes a partition and its unacknowledged records from the client, and asks the group to give it to
   * another member. The client learns of that when the coordinator rejects its transactions for the
   * partition.
   */
  async timeOut(ledger: DeliveryLedger, delayMs: number): Promise<void> {
    const { feed, deliveries, notes, commit, decline } = this.#options;
    const entry = this.#find(ledger.position)!;
    const { reading } = entry;
    invariant(reading instanceof PartitionFeed, 'a partition with a ledger has a feed');
    (this.#timedOut ??= new Set()).add(entry);
    this.#unpaused?.delete(entry);
    feed.remove(reading);
    deliveries.takeBack(ledger, ledger.oldestUnacknowledged!);
    notes?.release(ledger, 0);
    // The next owner must find the attempt, and the acknowledgements before it.
    await commit();
    if (entry.reading === reading) await decline(entry, delayMs);
    if (entry.reading === reading) this.#end([entry], true);
  }

  /** Call this after sending `joined`, and whenever a subscribed topic has changed. */
  followTopics(): void {
    this.#hasJoined = true;
    this.#reconcile();
    if (this.#owesCaughtUp) this.#options.feed.findEnds();
  }

  /** Keeps the deliveries of an earlier stream only for the partitions that are being started. */
  inherit(): void {
    this.#options.deliveries.inherit(this.#owned.flatMap(({ reading }) => reading ?? []));
  }

  async whenStarted(): Promise<void> {
    await Promise.all(this.#starting);
  }

  /**
   * Records the topic IDs in the coordinator's assignment. `ConsumerMembership` compares partitions only by
   * name, so it would not notice that a topic was deleted and created again.
   */
  onAssignment(partitions: readonly (TopicPartition & { readonly topicId: string })[]): void {
    this.#assignedCount = partitions.length;
    if (!this.#charge()) return;
    const current = new Set(partitions.map((each) => this.#note(each)));
    for (const ofTopic of this.#assigned.values())
      for (const each of ofTopic.values())
        if (!each.isOwned && !current.has(each)) ofTopic.delete(each.partition);
    this.#reconcile();
  }

  /**
   * Sends one message for all partitions that have started since the last call, and one for the recalled
   * partitions. Call this method before sending records, so that the client learns of a partition first.
   */
  announce(): void {
    const { outbox } = this.#options;
    if (this.#unannounced.length > 0) {
      outbox.send({ assigned: { positions: this.#unannounced } });
      this.#unannounced = [];
      this.#owesCaughtUp = true;
      this.#needsEnds = true;
    }
    if (this.#unannouncedRecalls.length > 0) {
      const partitions = [...new Set(this.#unannouncedRecalls)].map(({ topic, partition }) => ({
        topic,
        partition,
      }));
      this.#unannouncedRecalls = [];
      outbox.send({ recalled: { partitions } }, partitions.length * RECALL_BYTES);
    }
  }

  /**
   * Completes recalls and sends `caught_up` when their conditions are met. Call this method
   * after sending records or committing offsets.
   */
  update(): void {
    const { feed, outbox } = this.#options;
    const revocation = this.#revocation;
    this.announce();
    if (revocation !== undefined && this.#mayHandOver(revocation)) revocation.resolve();
    for (const entry of this.#unpaused ?? []) this.#continueIfSettled(entry);
    if (!this.#owesCaughtUp || this.#starting.size > 0) return;
    if (this.#needsEnds) feed.findEnds();
    this.#needsEnds = false;
    if (feed.partitions.size === 0 || !feed.isCaughtUp) return;
    this.#owesCaughtUp = false;
    outbox.send({ caughtUp: {} });
  }

  owned(): readonly TopicPartition[] {
    return this.#owned;
  }

  assign(added: readonly TopicPartition[]): Promise<void> {
    // A later assignment may lack some of them. The member then revokes those next.
    const entries = added.map((each) => this.#find(each) ?? this.#note({ ...each, topicId: '' }));
    for (const each of entries) each.isOwned = true;
    this.#owned = [...this.#owned, ...entries];
    this.#reconcile();
    return Promise.resolve();
  }

  async revoke(partitions: readonly TopicPartition[], signal: AbortSignal): Promise<void> {
    const { deliveries, notes, processingTimeoutMs } = this.#options;
    const revoked = new Set(partitions.map((each) => this.#find(each)!));
    const deadline = new RevocationDeadline(deliveries.window, processingTimeoutMs, this.#nowMs());
    const finished = new Promise<void>((resolve) => {
      this.#revocation = { partitions: revoked, resolve, deadline };
    });
    for (const entry of revoked) this.#steer(entry);
    this.update();
    try {
      await unlessAborted(finished, signal);
      const ledgers = [...revoked].flatMap(({ reading }) => (reading && deliveries.ledger(reading)) ?? []);
      if (notes !== undefined) await unlessAborted(notes.handOver(ledgers), signal);
    } finally {
      this.#revocation = undefined;
    }
    const owned = [...revoked].filter(({ isOwned }) => isOwned);
    const overdue = owned.filter((each) => this.#hasTimedOut(each) || !this.#isFinished(each));
    this.#end(overdue, true);
    this.#disown(owned, false);
  }

  lose(): Promise<void> {
    this.#disown(this.#owned, true);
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

  #find({ topic, partition }: TopicPartition): Assigned | undefined {
    return this.#assigned.get(topic)?.get(partition);
  }

  #hasTimedOut(entry: Assigned): boolean {
    return this.#timedOut?.has(entry) === true;
  }

  #note({ topic, partition, topicId }: TopicPartition & { readonly topicId: string }): Assigned {
    const ofTopic = this.#assigned.get(topic) ?? new Map<number, Assigned>();
    // All partitions of a topic share its strings, instead of keeping those of the response.
    const other = ofTopic.values().next().value;
    const sharedId = other?.topicId === topicId ? other.topicId : (topicId as TopicId);
    const known = ofTopic.get(partition);
    const entry = known ?? {
      topic: other?.topic ?? topic,
      partition,
      topicId: sharedId,
      isOwned: false,
      reading: undefined,
    };
    entry.topicId = sharedId;
    this.#assigned.set(topic, ofTopic.set(partition, entry));
    return entry;
  }

  #disown(partitions: readonly Assigned[], lost: boolean): void {
    for (const each of partitions) {
      each.isOwned = false;
      this.#timedOut?.delete(each);
    }
    this.#owned = this.#owned.filter(({ isOwned }) => isOwned);
    this.#end(partitions, lost);
    this.#charge();
  }

  /** Ends the stream and returns false if there is no memory for its partitions. */
  #charge(): boolean {
    const { client } = this.#options;
    try {
      client.chargeAssignment(Math.max(this.#assignedCount, this.#owned.length));
      return true;
    } catch (thrown) {
      client.fail(thrown);
      return false;
    }
  }

  /** A delay of this broker is not the consumer's fault, so deadlines use the listening clock. */
  #nowMs(): number {
    return this.#options.client.context.publicCalls.listening.monotonicMs();
  }

  /** Recalls a partition or lets it continue, after it has started or was revoked, paused or unpaused. */
  #steer(entry: Assigned): void {
    const { feed, deliveries } = this.#options;
    const { reading } = entry;
    if (!(reading instanceof PartitionFeed) || this.#hasTimedOut(entry)) return;
    const ledger = deliveries.ledger(reading)!;
    const isRevoked = this.#revocation?.partitions.has(entry) === true;
    const isPaused = isIn(this.#paused, entry);
    // A pause must not hold up the group for ever.
    deliveries.setPaused(ledger, isPaused && !isRevoked);
    if (isRevoked || isPaused) {
      this.#unpaused?.delete(entry);
      feed.remove(reading);
      if (ledger.openCount > 0) this.#unannouncedRecalls.push(entry);
    } else if (reading.isClosed) (this.#unpaused ??= new Set()).add(entry);
    else feed.begin(reading);
  }

  /** While the client holds records, a release may be on its way, which must not meet newer records. */
  #continueIfSettled(entry: Assigned): void {
    const { feed, deliveries } = this.#options;
    const before = entry.reading;
    invariant(before instanceof PartitionFeed && before.isClosed, 'only a recalled partition continues');
    const ledger = deliveries.ledger(before)!;
    if (ledger.openCount > 0) return;
    this.#unpaused!.delete(entry);
    // A read for the closed feed may still be pending, so the partition gets a new one.
    const reading = feed.add(ledger.position, before.endOffset);
    entry.reading = ledger.position = reading;
    this.#needsEnds = true;
    feed.begin(reading);
  }

  #mayHandOver({ partitions, deadline }: Revocation): boolean {
    const { deliveries } = this.#options;
    if ([...partitions].every((each) => this.#isFinished(each))) return true;
    const ledgers = deliveries.ledgers.filter(({ position }) => partitions.has(this.#find(position)!));
    return deadline.hasPassed(ledgers, this.#nowMs());
  }

  #isFinished(at: Assigned): boolean {
    const { deliveries } = this.#options;
    // A partition without a ledger has sent no records on this stream yet, so only deliveries from an earlier
    // stream can be outstanding.
    return (deliveries.ledger(at)?.count ?? deliveries.earlier.list(at).length) === 0;
  }

  /**
   * Starts reading each assigned partition whose topic ID is the same in the coordinator's assignment and in
   * this broker's metadata, and stops reading partitions whose IDs differ. The IDs differ for a while when a
   * topic is deleted or created again.
   */
  #reconcile(): void {
    if (!this.#hasJoined) return;
    const { client } = this.#options;
    const isCurrent = ({ topic, topicId }: Assigned): boolean => topicId === client.topicId(topic);
    const isOutdated = (each: Assigned): boolean =>
      each.reading !== undefined && !(isCurrent(each) && each.reading.topicId === each.topicId);
    const outdated = this.#owned.filter(isOutdated);
    this.#end(outdated, true);
    for (const entry of outdated) this.#timedOut?.delete(entry);
    const added = this.#owned.filter(
      (each) => each.reading === undefined && isCurrent(each) && !this.#hasTimedOut(each),
    );
    for (const entry of added)
      entry.reading = { topic: entry.topic, partition: entry.partition, topicId: entry.topicId };
    if (added.length > 0) this.#track(client.whileStarting(added.length, () => this.#beginAll(added)));
  }

  #track(work: Promise<void>): void {
    const { client, feed } = this.#options;
    const starting = client.supervise(work).then(() => {
      this.#starting.delete(starting);
      feed.wake();
    });
    this.#starting.add(starting);
  }

  /** Most partitions only need their committed offset, and start together. The others continue alone. */
  async #beginAll(entries: readonly Assigned[]): Promise<void> {
    const { client, outbox, deliveries, offsets } = this.#options;
    const wanted = entries.map(({ reading }) => reading!);
    const positions = await offsets().stablePositions(wanted);
    const alone: Promise<void>[] = [];
    await longWork(client.context, client.caller).forEach(entries.entries(), ([index, entry]) => {
      const [at, committed] = [wanted[index]!, positions[index]];
      if (entry.reading !== at) return;
      if (committed !== undefined && deliveries.earlier.list(at).length === 0)
        this.#open(entry, committed, []);
      else {
        const begin = (): Promise<void> => this.#begin(entry, at);
        alone.push(client.supervise(client.retryUntilClosed(begin, (error) => outbox.warn(error))));
      }
    });
    await Promise.all(alone);
  }

  async #begin(entry: Assigned, at: PartitionRef): Promise<void> {
    const { client, deliveries, offsets } = this.#options;
    if (entry.reading !== at) return;
    const committed = await offsets().position(at);
    const { earlier } = deliveries;
    let checked: readonly EarlierDelivery[] = [];
    let kept = checked;
    // While `stillInLog` waits for the leader, the client may acknowledge more records from its earlier
    // stream. Repeat the check until it has covered all of them.
    while (earlier.contiguous(at, committed.offset).length > checked.length) {
      checked = earlier.contiguous(at, committed.offset);
      kept = await stillInLog(client, at, checked);
    }
    if (entry.reading === at) this.#open(entry, committed, kept);
  }

  #open(entry: Assigned, committed: CommittedPosition, kept: readonly EarlierDelivery[]): void {
    const { feed, deliveries, notes } = this.#options;
    const last = kept.at(-1);
    const reading = feed.add(
      last === undefined
        ? committed
        : { ...committed, offset: last.offset + 1, leaderEpoch: last.leaderEpoch },
    );
    entry.reading = reading;
    const ledger = deliveries.open(reading, committed.offset, kept);
    notes?.open(ledger, committed);
    this.#unannounced.push({ topic: entry.topic, partition: entry.partition, offset: reading.offset });
    this.#steer(entry);
  }

  #end(partitions: readonly Assigned[], lost: boolean): void {
    const { feed, deliveries, notes, outbox } = this.#options;
    const positions: RecordPosition[] = [];
    this.announce();
    for (const entry of partitions) {
      const { topic, partition, reading } = entry;
      if (reading === undefined) continue;
      if (reading instanceof PartitionFeed) {
        const ledger = deliveries.ledger(reading)!;
        positions.push({ topic, partition, offset: ledger.committedOffset });
        notes?.close(ledger);
        feed.remove(reading);
      }
      deliveries.close(reading);
      this.#unpaused?.delete(entry);
      entry.reading = undefined;
    }
    if (positions.length > 0) outbox.send({ revoked: { positions, lost } });
    feed.wake();
  }
}
