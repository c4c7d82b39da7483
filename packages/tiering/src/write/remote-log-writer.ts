// Writes the remote log of a partition during one leadership. A round uploads segments, then a manifest, and then commits that with the
// controller. Contract: only records below the last stable offset are uploaded, each from where the remote log ends. Nothing is deleted, in
// either tier, before the commit.

import {
  borrowedPrefixesOf,
  EMPTY_REMOTE_LOG,
  type RemoteLogChange,
  type RemoteLogState,
  type RemoteTopic,
} from '@tidemark/controller';
import { BufferLease, TidemarkError, type LeaderEpoch, type Offset } from '@tidemark/core';
import { isExpired } from '@tidemark/log';
import {
  applyLocalRetention,
  type Partition,
  type TieringSettings,
  type TopicSettings,
} from '@tidemark/replica';
import { remoteLogStateOf } from '../format/extents.ts';
import { encodeObject, manifestCodec, type Extent, type Manifest } from '../format/object-formats.ts';
import { folderOf, isBelow, objectKey, type ObjectKind } from '../format/object-keys.ts';
import { isOutdated, listManifests } from '../read/stored-manifests.ts';
import { BorrowedObjects } from './borrowed-objects.ts';
import { ManifestDraft } from './manifest-draft.ts';
import { ObjectCollector } from './object-collector.ts';
import { SegmentBuilder, type UploadedSegment } from './segment-builder.ts';
import { describeTopic, isSameDescription } from './topic-description.ts';
import { UploadLag } from './upload-lag.ts';
import type { WriterContext } from './writer-context.ts';

/** What the last round has seen. No round is needed until one of these changes, an upload is due, or `first` expires. */
interface Checked {
  readonly settings: TopicSettings;
  readonly topic: RemoteTopic | undefined;
  readonly startOffset: number;
  readonly first: Extent | undefined;
  readonly atMs: number;
}

/** A manifest that is in the store. */
interface Proposal {
  readonly change: RemoteLogChange;
  readonly droppedKeys: readonly string[];
}

/** Then other partitions get their turn, and the disk is freed. */
const SEGMENTS_PER_ROUND = 4;

export class RemoteLogWriter {
  readonly collector: ObjectCollector;
  readonly #context: WriterContext;
  readonly #partition: Partition;
  readonly #prefix: string;
  readonly #leaderEpoch: LeaderEpoch;
  readonly #lag = new UploadLag();
  /** Records below it have waited for an unknown time. */
  readonly #inheritedEnd: Offset;
  #sequence = 0;
  #checked: Checked | undefined;
  /** For the next version. A failed round leaves them to the next one. */
  #uploaded: UploadedSegment[] = [];
  /** Repeated until its outcome is known. */
  #proposal: Proposal | undefined;
  /** The latest version for which this leader has tried to store an object. */
  #begunVersion = 0;
  /** The next commit leaves objects whose keys are not known. */
  #hasLeftovers = false;
  #isBucketChecked = false;

  constructor(context: WriterContext, partition: Partition, prefix: string) {
    this.#context = context;
    this.#partition = partition;
    this.#prefix = prefix;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#inheritedEnd = partition.leading!.epochStartOffset;
    this.collector = new ObjectCollector(context, partition, prefix);
    partition.log.proposed = undefined;
  }

  /** False for good after a leader change, a shutdown, or when tiering was switched off. */
  get isCurrent(): boolean {
    const { image, sleeper } = this.#context;
    const { isLeader, leaderEpoch, topicId } = this.#partition;
    return (
      isLeader &&
      leaderEpoch === this.#leaderEpoch &&
      !sleeper.isClosed &&
      image().remoteTopic(topicId)?.prefix === this.#prefix
    );
  }

  /** The collector must not run before this. */
  get isBucketChecked(): boolean {
    return this.#isBucketChecked;
  }

  /** For how long the oldest stable record has waited for its commit, in ms. Call it regularly. */
  observeLagMs(): number {
    const { log, lastStableOffset } = this.#partition;
    return this.#lag.observe(log.remoteEndOffset, lastStableOffset, this.#context.clock.monotonicMs());
  }

  isDue(nowMs: number): boolean {
    const { image, settings } = this.#context;
    const [checked, state, partition] = [this.#checked, this.#state, this.#partition];
    if (checked?.settings !== partition.settings || checked.topic !== image().remoteTopic(partition.topicId))
      return true;
    if (checked.startOffset !== state.startOffset || this.#hasUnusedVersion || this.#isUploadDue())
      return true;
    const { first, atMs } = checked;
    return (
      first !== undefined &&
      nowMs - atMs >= settings.retentionCheckMs &&
      (this.#exceedsRetention(first, state.sizeBytes) || isBelow(this.#borrowedPrefixes, first.key))
    );
  }

  /** Runs one round. Resolves with whether the next one should follow at once. Rejects with ObjectStoreError or TidemarkError. */
  async run(): Promise<boolean> {
    const { clock, floors } = this.#context;
    try {
      this.#assertLeading();
      if (!this.#isBucketChecked) await this.#checkBucket();
      const proposal = (this.#proposal ??= await this.#prepare());
      if (proposal === undefined) return false;
      await this.#commit(proposal);
    } catch (cause) {
      this.#checked = undefined;
      this.#hasLeftovers = true;
      throw cause;
    }
    await applyLocalRetention(this.#partition, floors, clock.wallMs());
    // With a very short local retention, a small upload is always due.
    return this.isCurrent && this.#hasFullObject;
  }

  get #state(): RemoteLogState {
    return this.#partition.log.remote?.state ?? EMPTY_REMOTE_LOG;
  }

  get #borrowedPrefixes(): readonly string[] {
    this.#assertCurrent();
    return borrowedPrefixesOf(this.#context.image().remoteTopic(this.#partition.topicId)!);
  }

  get #tiering(): TieringSettings {
    this.#assertCurrent();
    return this.#partition.settings.tiering!;
  }

  /** Objects of failed uploads can be deleted only after their version has been committed. */
  get #hasUnusedVersion(): boolean {
    return Math.max(this.#begunVersion, this.collector.abandonedVersion) > this.#state.version;
  }

  /** Where the next segment begins. */
  get #uploadedEnd(): number {
    const last = this.#uploaded.at(-1)?.extent.endOffset ?? 0;
    return last > this.#state.startOffset ? last : this.#partition.log.remoteEndOffset;
  }

  get #hasFullObject(): boolean {
    const { localLog, lastStableOffset } = this.#partition;
    const stableBytes =
      localLog.sizeFrom(this.#uploadedEnd).estimatedBytes -
      localLog.sizeFrom(lastStableOffset).estimatedBytes;
    return stableBytes >= this.#context.settings.objectBytes;
  }

  #assertCurrent(): void {
    if (!this.isCurrent)
      throw new TidemarkError('NOT_LEADER_OR_FOLLOWER', 'The remote log has another writer.');
  }

  /** An isolated leader could leave objects after the last sweep of its successor. */
  #assertLeading(): void {
    this.#assertCurrent();
    const { isolation } = this.#partition;
    if (isolation !== undefined) throw TidemarkError.from(isolation);
  }

  /** A cluster that runs on a copy of older volumes would take the newer objects for leftovers. */
  async #checkBucket(): Promise<void> {
    const state = this.#state;
    const { topic, index } = this.#partition;
    const listed = await listManifests(this.#context.store, this.#prefix, index);
    if (isOutdated(state, this.#prefix, listed)) {
      const message = `The store has ${listed[0]!.key}, but this cluster knows only version ${state.version}, so its volumes are an older copy. Deleting the topic now would delete the newer objects. Run "tidemark restore ${topic} --detach" first.`;
      throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
    }
    this.#isBucketChecked = true;
  }

  #isUploadDue(): boolean {
    const { isCopyDisabled, uploadIntervalMs } = this.#tiering;
    const { localLog, lastStableOffset } = this.#partition;
    const from = this.#uploadedEnd;
    if (isCopyDisabled || Math.max(from, localLog.logStartOffset) >= lastStableOffset) return false;
    if (this.#hasFullObject || localLog.sizeFrom(from).includesClosedSegment || from < this.#inheritedEnd)
      return true;
    return this.#uploaded.length === 0 && this.observeLagMs() >= uploadIntervalMs;
  }

  /** Undefined if the committed manifest is up to date. */
  async #prepare(): Promise<Proposal | undefined> {
    const { clock, image, settings } = this.#context;
    const partition = this.#partition;
    const borrowed = new BorrowedObjects(this.#context, this.#borrowedPrefixes, partition.index);
    const committed = await borrowed.manifest(this.#state);
    while (this.#uploaded.length < SEGMENTS_PER_ROUND && this.#isUploadDue())
      if (!(await this.#uploadSegment())) break;

    const draft = new ManifestDraft(this.#state, committed?.extents ?? [], this.#uploaded);
    await this.#trim(draft, borrowed);
    await draft.paginate(settings.extentsPerPage, (bytes) => this.#put(this.#newKey('pages'), [bytes]));
    this.#assertLeading();
    const manifest: Manifest = {
      ...draft.finish(partition.log.logStartOffset),
      topic: describeTopic(image(), partition),
      partition: partition.index,
      version: this.#state.version + 1,
      leaderEpoch: this.#leaderEpoch,
      writtenMs: Math.floor(clock.wallMs()),
      highWatermark: partition.highWatermark,
    };
    this.#checked = {
      settings: partition.settings,
      topic: image().remoteTopic(partition.topicId),
      startOffset: manifest.startOffset,
      first: manifest.extents[0],
      atMs: clock.monotonicMs(),
    };
    const isSame =
      committed?.startOffset === manifest.startOffset && isSameDescription(committed.topic, manifest.topic);
    if (isSame && !this.#hasUnusedVersion) return undefined;
    this.#hasLeftovers ||=
      draft.hasDroppedPages || manifest.topic.prefixes.length > (committed?.topic.prefixes.length ?? 1);
    return this.#propose(manifest, draft.droppedKeys);
  }

  /** Resolves with false if there were no batches. */
  async #uploadSegment(): Promise<boolean> {
    const { buffers, clock, quota, settings } = this.#context;
    const { localLog } = this.#partition;
    const { estimatedBytes } = localLog.sizeFrom(this.#uploadedEnd);
    const reservedBytes = Math.min(settings.objectBytes, estimatedBytes + settings.blockBytes);
    if (!(await buffers.acquire(reservedBytes))) return false;
    const lease = new BufferLease();
    try {
      const builder = await this.#readSegment(reservedBytes, lease);
      if (builder.sizeBytes === 0) return false;
      await quota.acquire(builder.sizeBytes);
      const { parts, segment } = builder.finish(this.#newKey('segments'), clock.wallMs());
      await this.#put(segment.extent.key, parts);
      this.#uploaded.push(segment);
      return true;
    } finally {
      lease.release();
      buffers.release(reservedBytes);
    }
  }

  async #readSegment(limitBytes: number, lease: BufferLease): Promise<SegmentBuilder> {
    const { blockBytes } = this.#context.settings;
    const { localLog, lastStableOffset: upTo } = this.#partition;
    const builder = new SegmentBuilder(this.#uploadedEnd);
    // A small last block would cost every reader a request.
    while (builder.endOffset < upTo && builder.sizeBytes + blockBytes <= limitBytes) {
      const offset = Math.max(builder.endOffset, localLog.logStartOffset) as Offset;
      const read = await localLog.readCommitted(offset, {
        upTo,
        maxBytes: blockBytes,
        atLeastOne: true,
        lease,
      });
      // DeleteRecords has passed the offset.
      if (offset < localLog.logStartOffset) continue;
      if (!read.ok) throw TidemarkError.from(read);
      if (read.sizeBytes === 0) break;
      builder.add(read);
    }
    return builder;
  }

  #trim(draft: ManifestDraft, borrowed: BorrowedObjects): Promise<void> {
    const { floors } = this.#context;
    let updating: Promise<unknown> | undefined;
    return draft.trim(borrowed, async (extent, remainingBytes) => {
      if (await borrowed.isDeleted(extent)) return true;
      if (!this.#exceedsRetention(extent, remainingBytes)) return false;
      await (updating ??= floors.update(this.#partition, 'remoteRetention'));
      return extent.endOffset <= floors.removableEnd(this.#partition, 'remoteRetention');
    });
  }

  /** `remoteBytes` is the size of the remote log from the extent on. */
  #exceedsRetention(extent: Extent, remoteBytes: number): boolean {
    const { localLog, highWatermark } = this.#partition;
    const remainingBytes = remoteBytes + localLog.sizeFrom(this.#uploadedEnd).minBytes;
    return isExpired(extent, this.#tiering, {
      nowMs: this.#context.clock.wallMs(),
      logStartOffset: 0,
      highWatermark,
      remainingBytes,
    });
  }

  async #propose(manifest: Manifest, droppedKeys: readonly string[]): Promise<Proposal> {
    const { topicId, index: partition } = this.#partition;
    const previous = this.#state.manifest?.key;
    const bytes = encodeObject(manifestCodec, manifest);
    const stored = { key: await this.#put(this.#newKey('manifests'), [bytes]), sizeBytes: bytes.length };
    this.#context.catalog.remember(stored, manifest, previous);
    const next = remoteLogStateOf(manifest, stored);
    this.#assertCurrent();
    const { log } = this.#partition;
    if (
      next.startOffset >
      Math.max(log.logStartOffset, this.#context.floors.removableEnd(this.#partition, 'remoteRetention'))
    )
      throw new TidemarkError(
        'OFFSET_NOT_AVAILABLE',
        `The expired records of ${log.name} are needed again, and are kept.`,
      );
    log.proposed = next;
    return {
      change: {
        topicId,
        partition,
        leaderEpoch: this.#leaderEpoch,
        prefix: this.#prefix,
        next,
        // If uploads were disabled during the round, retention may have passed its segments.
        startOffset: log.logStartOffset,
      },
      droppedKeys: previous === undefined ? droppedKeys : [previous, ...droppedKeys],
    };
  }

  async #commit({ change, droppedKeys }: Proposal): Promise<void> {
    const failed = await this.#context.commits.commit(change);
    if (failed?.error !== 'REQUEST_TIMED_OUT') {
      this.#proposal = undefined;
      if (this.isCurrent) this.#partition.log.proposed = undefined;
      this.#uploaded = [];
    }
    if (failed !== undefined) throw TidemarkError.from(failed);
    this.collector.deleteLater(droppedKeys);
    if (this.#hasLeftovers) this.collector.sweepLater();
    this.#hasLeftovers = false;
  }

  #folder(kind: ObjectKind): string {
    return folderOf(this.#prefix, this.#partition.index, kind);
  }

  #newKey(kind: ObjectKind): string {
    this.#assertLeading();
    this.#begunVersion = this.#state.version + 1;
    const name = { version: this.#begunVersion, leaderEpoch: this.#leaderEpoch, sequence: this.#sequence++ };
    return objectKey(this.#folder(kind), name, this.#context.prng);
  }

  async #put(key: string, parts: readonly Uint8Array[]): Promise<string> {
    await this.#context.store.put(key, parts);
    return key;
  }
}
