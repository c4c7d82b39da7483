// Writes the remote log of a partition during one leadership. A round uploads segments, then a manifest,
// commits that with the controller, and marks the commit in the bucket. Contract: only records below the last
// stable offset are uploaded, each from where the remote log ends.

import {
  borrowedPrefixesOf,
  type RemoteLogChange,
  type RemoteLogState,
  type RemoteTopic,
} from '@tidemark/controller';
import { confirmedTime, invariant, ObjectStoreError, TidemarkError, type Offset } from '@tidemark/core';
import { isExpired } from '@tidemark/log';
import type { Partition, TopicSettings } from '@tidemark/replica';
import { joinRanges, remoteLogStateOf } from '../format/extents.ts';
import { encodeObject, manifestCodec, type Extent, type Manifest } from '../format/object-formats.ts';
import { isBelow, randomName } from '../format/object-keys.ts';
import { BorrowedObjects } from './borrowed-objects.ts';
import { assertNoGap, findLostUploads } from './gap-recovery.ts';
import type { Leadership } from './leadership.ts';
import { ManifestDraft } from './manifest-draft.ts';
import { MissingObjects, type MissingObject } from './missing-objects.ts';
import { ObjectCollector } from './object-collector.ts';
import { ObjectUploader } from './object-uploader.ts';
import { Ownership } from './ownership.ts';
import { RemoteThinning } from './remote-thinning.ts';
import { scheduledEndOffsetOf, type UploadedSegment } from './segment-builder.ts';
import { uploadThinned } from './thinned-segments.ts';
import { describeTopic, isSameDescription } from './topic-description.ts';
import { TransactionTracker } from './transaction-summary.ts';
import { UploadLag } from './upload-lag.ts';
import type { WriterContext } from './writer-context.ts';

/**
 * What the last round has seen. No round is needed until one of these changes, an upload is due, or `first`
 * expires.
 */
interface Checked {
  readonly settings: TopicSettings;
  readonly topic: RemoteTopic | undefined;
  readonly startOffset: number;
  readonly first: Extent | undefined;
  readonly hasBorrowed: boolean;
  readonly atMs: number;
}

/** The next commit. Its objects are in the store. */
interface Proposal {
  readonly change: RemoteLogChange;
  readonly droppedKeys: readonly string[];
}

/** Ends a round after this many segments, so that other partitions get their turn and the disk is freed. */
const SEGMENTS_PER_ROUND = 4;

export class RemoteLogWriter {
  readonly ownership: Ownership;
  readonly missing: MissingObjects;
  readonly collector: ObjectCollector;
  readonly #leadership: Leadership;
  readonly #context: WriterContext;
  readonly #partition: Partition;
  readonly #uploader: ObjectUploader;
  readonly #thinning: RemoteThinning;
  readonly #lag = new UploadLag();
  /**
   * Records below it are uploaded without delay: an earlier leader has left them, or a backup waits for them.
   */
  #dueEnd: number;
  #wantedGapsEnd = 0;
  #checked: Checked | undefined;
  /**
   * Segments that are uploaded for the next manifest version. If a round fails before its commit, the next
   * round reuses them.
   */
  #uploaded: UploadedSegment[] = [];
  /**
   * Extents that were uploaded again for the next version, by the key of the missing object that they
   * replace.
   */
  readonly #replacements = new Map<string, Extent[]>();
  /** The pending commit. After a timeout, the same commit is sent again until its outcome is known. */
  #proposal: Proposal | undefined;
  /** Whether a sweep must follow the next commit, to find obsolete objects whose keys are not known. */
  #hasLeftovers = false;

  constructor(leadership: Leadership) {
    const { context, partition } = leadership;
    this.#leadership = leadership;
    this.#context = context;
    this.#partition = partition;
    this.#uploader = new ObjectUploader(leadership);
    this.#thinning = new RemoteThinning(leadership, this.#uploader);
    this.#dueEnd = partition.leading!.epochStartOffset;
    this.ownership = new Ownership(leadership);
    this.missing = new MissingObjects(leadership);
    this.collector = new ObjectCollector(leadership, this.ownership, this.missing);
    partition.log.proposed = undefined;
  }

  /** For how long the oldest stable record has waited for its commit, in ms. Call it regularly. */
  observeLagMs(): number {
    const { log, lastStableOffset } = this.#partition;
    return this.#lag.observe(log.remoteEndOffset, lastStableOffset, this.#context.clock.monotonicMs());
  }

  /** Makes the records below `endOffset` due. */
  uploadBelow(endOffset: number): void {
    this.#dueEnd = Math.max(this.#dueEnd, endOffset);
  }

  /**
   * Asks the next round to raise `localGapsEnd`, below which local logs may be thinned. The caller must have
   * just verified that the objects below `endOffset` are in the store.
   */
  allowLocalGapsBelow(endOffset: number): void {
    this.#wantedGapsEnd = Math.max(this.#wantedGapsEnd, endOffset);
  }

  isDue(nowMs: number): boolean {
    const { image, settings } = this.#context;
    const [checked, state, partition] = [this.#checked, this.#state, this.#partition];
    if (checked?.settings !== partition.settings || checked.topic !== image().remoteTopic(partition.topicId))
      return true;
    if (checked.startOffset !== state.startOffset || this.#hasUnusedVersion || this.#isUploadDue())
      return true;
    if (!this.ownership.isConfirmed || this.missing.replaceable().length > 0) return true;
    if (this.#wantedGapsEnd > Math.max(state.localGapsEnd, state.startOffset)) return true;
    const { first, hasBorrowed, atMs } = checked;
    return (
      first !== undefined &&
      nowMs - atMs >= settings.retentionCheckMs &&
      (this.#exceedsRetention(first, state.sizeBytes) || hasBorrowed)
    );
  }

  /**
   * Runs one round. Resolves with whether the next one should follow at once. Rejects with ObjectStoreError
   * or TidemarkError.
   */
  async run(): Promise<boolean> {
    const { ownership } = this;
    const { log } = this.#partition;
    try {
      this.#leadership.assertLeading();
      // Commit the local start offset before any request to the store, so that it also happens during an
      // outage. Otherwise the next leader could mistake expired records for lost uploads.
      if (!log.mayLackUploads) await this.#commitLocalStart();
      if (!ownership.isConfirmed) await ownership.check();
      this.#proposal ??= ownership.isClaimed ? await this.#prepare() : await this.#claim();
      if (this.#proposal === undefined) {
        assertNoGap(this.#leadership);
        return false;
      }
      await this.#commit(this.#proposal);
      await ownership.check();
    } catch (cause) {
      this.#checked = undefined;
      this.#hasLeftovers = true;
      throw cause;
    }
    // Continue at once only if the manifest is still unchecked or a full segment is waiting. A due upload is
    // not enough, because with a very short local retention a small upload is always due.
    return this.#leadership.isCurrent && (this.#checked === undefined || this.#hasFullObject);
  }

  get #state(): RemoteLogState {
    return this.#leadership.state;
  }

  get #borrowedPrefixes(): readonly string[] {
    return borrowedPrefixesOf(this.#leadership.topic);
  }

  /**
   * Whether objects were uploaded for a version that is not committed yet. That version must be committed
   * even if nothing has changed, because the objects of failed uploads can be deleted only afterwards.
   */
  get #hasUnusedVersion(): boolean {
    return this.#uploader.begunVersion > this.#state.version;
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

  /**
   * Prepares the first commit of this leader, which raises the version without writing a manifest.
   * Uncommitted objects of the previous leader have that version in their keys, and can be deleted once it is
   * used up.
   */
  async #claim(): Promise<Proposal> {
    await this.collector.inspect();
    const recovered = await findLostUploads(this.#leadership);
    if (recovered === undefined) await this.#commitLocalStart();
    const state = this.#state;
    // Neither the metadata nor the bucket has uploads. If the local log remembers any, tiering was switched
    // off and on while this replica was away.
    if (state.manifest === undefined && this.#borrowedPrefixes.length === 0)
      this.#partition.localLog.thinning.clearOffloadedEnd();
    return { change: this.#change({ ...(recovered ?? state), version: state.version + 1 }), droppedKeys: [] };
  }

  /**
   * Commits the start of the local log as the start of the partition, if local records have expired while the
   * remote log was empty. Call this only if the metadata is known to include all uploads.
   */
  async #commitLocalStart(): Promise<void> {
    const { localLog } = this.#partition;
    const [state, startOffset] = [this.#state, localLog.logStartOffset];
    if (state.startOffset < state.endOffset || startOffset <= state.endOffset) return;
    const failed = await this.#context.commits.commit({ ...this.#change(undefined), startOffset });
    if (failed !== undefined) throw TidemarkError.from(failed);
  }

  #isUploadDue(): boolean {
    const { isCopyDisabled, uploadIntervalMs } = this.#leadership.tiering;
    const { localLog, lastStableOffset } = this.#partition;
    const from = this.#uploadedEnd;
    if (isCopyDisabled || Math.max(from, localLog.logStartOffset) >= lastStableOffset) return false;
    if (this.#hasFullObject || localLog.sizeFrom(from).includesClosedSegment || from < this.#dueEnd)
      return true;
    return this.#uploaded.length === 0 && this.observeLagMs() >= uploadIntervalMs;
  }

  /**
   * Uploads the due segments and the next manifest, and returns the commit for them. Returns undefined if the
   * committed manifest is up to date.
   */
  async #prepare(): Promise<Proposal | undefined> {
    const { clock, image, settings } = this.#context;
    const partition = this.#partition;
    const borrowed = new BorrowedObjects(this.#context, this.#borrowedPrefixes, partition);
    const missing = this.missing.replaceable().slice(0, SEGMENTS_PER_ROUND);
    const { committed, extents } = await this.#committedExtents(borrowed, missing);
    while (this.#uploaded.length < SEGMENTS_PER_ROUND && this.#isUploadDue()) {
      // Do not upload from a thinned local log. Readers of the store would mistake its gaps for deleted
      // records.
      if (partition.log.lacksUploads) break;
      const segment = await this.#uploader.putSegment(this.#uploadedEnd, partition.lastStableOffset);
      if (segment === undefined) break;
      const { key, endOffset } = segment.extent;
      // The last stable offset can fall only after the leadership has ended.
      invariant(
        endOffset <= partition.lastStableOffset || !this.#leadership.isCurrent,
        'only stable records are uploaded',
        { key },
      );
      this.#uploaded.push(segment);
    }

    const draft = new ManifestDraft(this.#state, extents, this.#uploaded);
    for (const each of missing) await draft.replace(each, borrowed, () => this.#uploadAgain(each));
    await this.#dropDeleted(draft, borrowed);
    await this.#trim(draft, borrowed);
    await this.#thin(draft, borrowed);
    await draft.paginate(settings.extentsPerPage, (bytes) => this.#uploader.put('pages', bytes));
    this.#leadership.assertLeading();
    const manifest: Manifest = {
      ...draft.finish(partition.log.logStartOffset),
      topic: describeTopic(image(), partition),
      transactions: TransactionTracker.summarize(
        // Do not carry over the summary from the manifest of a restore's source. The restore has already
        // reported those transactions.
        committed?.topic.prefixes[0] === this.#leadership.prefix ? committed.transactions : undefined,
        this.#uploaded.map(({ transactions }) => transactions),
        partition.log.logStartOffset,
        (topicId) => image().topicById(topicId)?.name,
      ),
      thinnedEnd: Math.max(committed?.thinnedEnd ?? 0, draft.thinnedEnd),
      scheduledEndOffset: scheduledEndOffsetOf(committed, this.#uploaded),
      partition: partition.index,
      version: this.#state.version + 1,
      leaderEpoch: this.#leadership.leaderEpoch,
      writtenMs: Math.floor(clock.wallMs()),
      highWatermark: partition.highWatermark,
    };
    this.#checked = {
      settings: partition.settings,
      topic: image().remoteTopic(partition.topicId),
      startOffset: manifest.startOffset,
      first: manifest.extents[0],
      hasBorrowed: manifest.extents.some(({ key }) => isBelow(this.#borrowedPrefixes, key)),
      atMs: clock.monotonicMs(),
    };
    const isSame =
      committed?.startOffset === manifest.startOffset &&
      this.#state.localGapsEnd === manifest.localGapsEnd &&
      isSameDescription(committed.topic, manifest.topic);
    if (isSame && !this.#hasUnusedVersion && missing.length === 0) return undefined;
    this.#hasLeftovers ||=
      draft.hasDroppedPages || manifest.topic.prefixes.length > (committed?.topic.prefixes.length ?? 1);
    return this.#propose(manifest, [...draft.droppedKeys, ...missing.map(({ key }) => key)]);
  }

  /**
   * If the committed manifest is among the `missing` objects and not in the cache, its records are uploaded
   * again.
   */
  async #committedExtents(
    borrowed: BorrowedObjects,
    missing: readonly MissingObject[],
  ): Promise<{ readonly committed?: Manifest | undefined; readonly extents: readonly Extent[] }> {
    const state = this.#state;
    const lost = missing.find(({ key }) => key === state.manifest?.key);
    try {
      const committed = await borrowed.manifest(state);
      return { committed, extents: committed?.extents ?? [] };
    } catch (cause) {
      const isStoreFailure = cause instanceof ObjectStoreError || cause instanceof TidemarkError;
      if (lost === undefined || !isStoreFailure || !this.missing.isOnDisk(lost)) throw cause;
      this.#hasLeftovers = true;
      return { extents: await this.#uploadAgain(lost) };
    }
  }

  async #uploadAgain({ key, baseOffset, endOffset }: MissingObject): Promise<readonly Extent[]> {
    const extents = this.#replacements.get(key) ?? [];
    this.#replacements.set(key, extents);
    for (
      let from = extents.at(-1)?.endOffset ?? baseOffset;
      from < endOffset;
      from = extents.at(-1)!.endOffset
    ) {
      const segment = await this.#uploader.putSegment(from, endOffset as Offset);
      if (segment === undefined) {
        const message = `The disk no longer has offset ${from} of ${this.#partition.log.name}, so it cannot replace ${key}.`;
        throw new TidemarkError('OFFSET_NOT_AVAILABLE', message);
      }
      extents.push(segment.extent);
    }
    return extents;
  }

  /**
   * Drops the borrowed objects that their owner, the source of a restore, has deleted. Records that are still
   * on the local disk are uploaded again, because this cluster may have been started from a backup in order
   * to undo that deletion.
   */
  async #dropDeleted(draft: ManifestDraft, borrowed: BorrowedObjects): Promise<void> {
    if (this.#borrowedPrefixes.length === 0) return;
    await draft.trim(borrowed, (extent) => borrowed.isDeleted(extent));
    const gone = await borrowed.thinnedAway(draft.extents);
    if (gone.length > 0) await draft.substitute(await this.#replaceThinned(gone, borrowed), borrowed);
    const baseOffset = this.#partition.log.localLogStartOffset;
    await draft.extendTo(baseOffset, (endOffset) =>
      this.#uploadAgain({ key: `the objects before offset ${endOffset}`, baseOffset, endOffset }),
    );
  }

  /**
   * Uploads replacements for borrowed extents that their owner has thinned. The local disk is the preferred
   * source, because it still has the jobs that the owner has finished but this cluster has not.
   */
  #replaceThinned(gone: readonly Extent[], borrowed: BorrowedObjects): Promise<readonly Extent[]> {
    const range = { ...joinRanges(gone), key: gone[0]!.key };
    if (this.missing.isOnDisk(range)) return this.#uploadAgain(range);
    return uploadThinned(this.#leadership, this.#uploader, gone, borrowed.remainingBatches(gone));
  }

  async #thin(draft: ManifestDraft, borrowed: BorrowedObjects): Promise<void> {
    const isComplete = await this.#thinning.thin(draft, borrowed, (extent, bytes) =>
      this.#exceedsRetention(extent, bytes),
    );
    this.#hasLeftovers ||= !isComplete;
    if (this.#wantedGapsEnd > this.#state.startOffset)
      draft.localGapsEnd = Math.max(draft.localGapsEnd, this.#wantedGapsEnd);
  }

  #trim(draft: ManifestDraft, borrowed: BorrowedObjects): Promise<void> {
    const { floors } = this.#context;
    let updating: Promise<unknown> | undefined;
    return draft.trim(borrowed, async (extent, remainingBytes) => {
      if (!this.#exceedsRetention(extent, remainingBytes)) return false;
      await (updating ??= floors.update(this.#partition, 'remoteRetention'));
      return extent.endOffset <= floors.removableEnd(this.#partition, 'remoteRetention');
    });
  }

  /** `remoteBytes` is the size of the remote log from the extent on. */
  #exceedsRetention(extent: Extent, remoteBytes: number): boolean {
    const { clock } = this.#context;
    const { localLog, highWatermark } = this.#partition;
    const remainingBytes = remoteBytes + localLog.sizeFrom(this.#uploadedEnd).minBytes;
    return isExpired(extent, this.#leadership.tiering, {
      nowMs: confirmedTime(clock, clock.wallMs(), extent.newestMs),
      logStartOffset: 0,
      highWatermark,
      remainingBytes,
    });
  }

  async #propose(manifest: Manifest, droppedKeys: readonly string[]): Promise<Proposal> {
    const dropped = new Set(droppedKeys.filter((key) => key.startsWith(this.#leadership.prefix)));
    const listed = manifest.extents.find(({ key }) => dropped.has(key));
    invariant(listed === undefined, 'a commit deletes no object that its manifest lists', {
      key: listed?.key,
    });
    const previous = this.#state.manifest?.key;
    const bytes = encodeObject(manifestCodec, manifest);
    const stored = { key: await this.#uploader.put('manifests', bytes), sizeBytes: bytes.length };
    this.#context.catalog.remember(stored, manifest, previous);
    const next = remoteLogStateOf(manifest, stored);
    this.#leadership.assertCurrent();
    const { log } = this.#partition;
    if (
      this.#thinning.isDraftOutdated ||
      next.startOffset >
        Math.max(log.logStartOffset, this.#context.floors.removableEnd(this.#partition, 'remoteRetention'))
    )
      throw new TidemarkError(
        'OFFSET_NOT_AVAILABLE',
        `The expired records of ${log.name} are needed again, and are kept.`,
      );
    log.proposed = next;
    return {
      change: this.#change(next),
      droppedKeys: previous === undefined ? droppedKeys : [previous, ...droppedKeys],
    };
  }

  #change(next: RemoteLogState | undefined): RemoteLogChange {
    const { partition, prefix, leaderEpoch } = this.#leadership;
    return {
      topicId: partition.topicId,
      partition: partition.index,
      leaderEpoch,
      prefix,
      next: next && { ...next, commitId: randomName(this.#context.prng) },
      // Send the current start offset, too. If uploads were disabled during the round, retention may have
      // moved it past the round's segments.
      startOffset: partition.log.logStartOffset,
    };
  }

  async #commit({ change, droppedKeys }: Proposal): Promise<void> {
    const failed = await this.#context.commits.commit(change);
    if (failed?.error !== 'REQUEST_TIMED_OUT') {
      this.#proposal = undefined;
      if (this.#leadership.isCurrent) this.#partition.log.proposed = undefined;
      this.#uploaded = [];
      this.#replacements.clear();
    }
    if (failed !== undefined) throw TidemarkError.from(failed);
    this.#leadership.assertCurrent();
    this.#partition.log.mayLackUploads = false;
    this.#thinning.committed();
    this.missing.dropped(droppedKeys);
    this.collector.deleteLater(droppedKeys);
    if (this.#hasLeftovers) this.collector.sweepLater();
    this.#hasLeftovers = false;
  }
}
