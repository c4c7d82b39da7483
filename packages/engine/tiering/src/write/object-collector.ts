// Deletes the obsolete objects of a partition that this broker leads. A sweep compares the partition's
// folders with its manifest, and only objects that are provably owned and obsolete are deleted.
//
// Contract: a manifest lists only objects of the previous manifest, and objects whose key has its own
// version. So if a committed manifest does not list an object of the same or an earlier version, no later
// manifest of this cluster will. `Ownership` ensures that no manifest of another cluster needs the object.

import { borrowedPrefixesOf, ownedPrefixesOf, type RemoteLogState } from '@tidemark/controller';
import { invariant } from '@tidemark/core';
import { storedBytes } from '../format/extents.ts';
import type { Extent } from '../format/object-formats.ts';
import { folderOf, isBelow, OBJECT_KINDS, parseObjectKey, type ObjectName } from '../format/object-keys.ts';
import { DamagedObjectError } from '../read/read-errors.ts';
import { deleteObjects, listSizes } from '../store-listing.ts';
import { BorrowedObjects } from './borrowed-objects.ts';
import type { Leadership } from './leadership.ts';
import type { MissingObject, MissingObjects } from './missing-objects.ts';
import type { Ownership } from './ownership.ts';

/**
 * Maximum number of keys that are queued for deletion. Further objects are found later by a sweep, which
 * lists the folders.
 */
const MAX_QUEUED_KEYS = 1_000;
/**
 * Interval of the routine sweeps, in multiples of `remote.log.cleanup.delay.ms`. `sweepLater` requests an
 * earlier sweep.
 */
const DELAYS_PER_SWEEP = 100;

/**
 * Returns whether the unlisted segment `key` overlaps the offsets of a missing object. It must then be kept,
 * because it can be the last copy of these records.
 */
function mayReplace(key: string, missing: readonly MissingObject[]): boolean {
  const { offsets } = parseObjectKey(key)!;
  return (
    offsets !== undefined &&
    missing.some(
      ({ baseOffset, endOffset }) => baseOffset < offsets.endOffset && offsets.baseOffset < endOffset,
    )
  );
}

export class ObjectCollector {
  readonly #leadership: Leadership;
  readonly #ownership: Ownership;
  readonly #missing: MissingObjects;
  /** When each object may be deleted. All times are monotonic. */
  readonly #queued = new Map<string, number>();
  #nextSweepMs = Infinity;
  /** A sweep must begin at or after this time. */
  #lastWantedSweepMs = -Infinity;
  /** The last sweep has found obsolete objects, which are not deleted yet. */
  #hasSpared = false;

  constructor(leadership: Leadership, ownership: Ownership, missing: MissingObjects) {
    this.#leadership = leadership;
    this.#ownership = ownership;
    this.#missing = missing;
    this.sweepLater();
  }

  /**
   * Queues objects that a committed manifest has dropped for deletion. They stay for `file.delete.delay.ms`,
   * so that running reads can finish.
   */
  deleteLater(keys: readonly string[]): void {
    const { context, tiering, topic } = this.#leadership;
    const dueMs = context.clock.monotonicMs() + tiering.deleteDelayMs;
    for (const key of keys) {
      if (this.#queued.size >= MAX_QUEUED_KEYS) this.sweepLater();
      else if (isBelow(ownedPrefixesOf(topic), key)) this.#queued.set(key, dueMs);
    }
  }

  /**
   * Schedules a sweep for leftover objects whose keys are not known. The sweep runs after the cleanup delay,
   * so that it also finds the objects of requests that are still in flight.
   */
  sweepLater(): void {
    const { clock, settings } = this.#leadership.context;
    this.#lastWantedSweepMs = clock.monotonicMs() + settings.cleanupDelayMs;
    this.#nextSweepMs = Math.min(this.#nextSweepMs, this.#lastWantedSweepMs);
  }

  isDue(nowMs: number): boolean {
    const { isClaimed, isOutdated, nextCheckMs, deletableFromMs, supersededKeys } = this.#ownership;
    if (!isClaimed || isOutdated) return false;
    if (supersededKeys.size > 0 || nowMs >= Math.min(nextCheckMs, this.#nextSweepMs)) return true;
    const dueMs = this.#hasSpared ? nowMs : (this.#queued.values().next().value ?? Infinity);
    return nowMs >= Math.max(dueMs, deletableFromMs);
  }

  /** Rejects with ObjectStoreError or TidemarkError, and is then still due. */
  async run(): Promise<void> {
    const { clock, store } = this.#leadership.context;
    const ownership = this.#ownership;
    const nowMs = clock.monotonicMs();
    if (nowMs >= ownership.nextCheckMs) await ownership.check();
    // Sweep before deleting, so that missing objects are detected even if the store rejects deletions.
    const obsolete = nowMs >= this.#nextSweepMs ? await this.#sweep(nowMs) : undefined;
    const superseded = [...ownership.supersededKeys];
    await deleteObjects(store, superseded);
    for (const key of superseded) ownership.supersededKeys.delete(key);

    const due = [...this.#queued].filter(([, dueMs]) => dueMs <= nowMs).map(([key]) => key);
    if (await this.#delete(due)) for (const key of due) this.#queued.delete(key);
    if (this.#hasSpared && nowMs >= ownership.deletableFromMs)
      this.#hasSpared = !(await this.#delete(obsolete ?? (await this.#sweep(nowMs))));
  }

  async #sweep(nowMs: number): Promise<readonly string[]> {
    const { settings } = this.#leadership.context;
    const obsolete = await this.inspect();
    this.#hasSpared = obsolete.length > 0;
    this.#nextSweepMs =
      this.#lastWantedSweepMs > nowMs
        ? this.#lastWantedSweepMs
        : nowMs + DELAYS_PER_SWEEP * settings.cleanupDelayMs;
    return obsolete;
  }

  /**
   * Lists the folders, and reports foreign and missing objects. Resolves with the obsolete ones, manifests
   * first. Rejects with ObjectStoreError or TidemarkError.
   */
  async inspect(): Promise<readonly string[]> {
    const { context, partition, prefix, state, topic } = this.#leadership;
    const owned = ownedPrefixesOf(topic);
    const stored = new Map<string, number>();
    for (const each of owned) {
      for (const kind of OBJECT_KINDS) {
        for (const [key, sizeBytes] of await listSizes(context.store, folderOf(each, partition.index, kind)))
          if (parseObjectKey(key) !== undefined) stored.set(key, sizeBytes);
      }
    }
    await this.#checkOrigins([...stored.keys()].filter((key) => key.startsWith(prefix)));
    const { listed, missing, isComplete } = await this.#walk(state, owned, stored);
    this.#missing.found(missing);
    // Check again soon, because an operator may put the missing objects back.
    if (missing.length > 0) this.sweepLater();
    if (!isComplete) return [];
    return [...stored.keys()].filter(
      (key) =>
        !listed.has(key) &&
        !this.#queued.has(key) &&
        !mayReplace(key, missing) &&
        (parseObjectKey(key)!.version <= state.version || !key.startsWith(prefix)),
    );
  }

  /** Resolves with false if the objects must stay for now. */
  async #delete(keys: readonly string[]): Promise<boolean> {
    if (keys.length === 0) return true;
    const { clock, store } = this.#leadership.context;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#ownership.deletableFromMs) await this.#ownership.check();
    if (nowMs < this.#ownership.deletableFromMs) return false;
    const committed = this.#leadership.isCurrent ? this.#leadership.state.manifest?.key : undefined;
    invariant(committed === undefined || !keys.includes(committed), 'the committed manifest is not deleted', {
      committed,
    });
    await deleteObjects(store, keys);
    return true;
  }

  /**
   * Looks for keys that another copy of the cluster must have written, and records the conflict. Commit
   * markers alone are not enough: a cluster can be lost before it marks its last upload round, and markers
   * can be deleted from outside.
   */
  async #checkOrigins(keys: readonly string[]): Promise<void> {
    const { version } = this.#leadership.state;
    const newer = keys.find((key) => parseObjectKey(key)!.version > version + 1);
    if (newer !== undefined) await this.#ownership.giveWay(newer);
    if (!keys.every((key) => this.#hasRecordsOf(parseObjectKey(key)!))) await this.#ownership.object();
  }

  /**
   * Whether the log has, or has deleted, the records of an object. Logs that have an offset in the same
   * leader epoch agree up to there, and a leader uploads only records of its own epoch and earlier ones.
   */
  #hasRecordsOf({ leaderEpoch, offsets }: ObjectName): boolean {
    if (offsets === undefined) return true;
    const { leaderEpochs, logEndOffset } = this.#leadership.partition.log;
    const end = leaderEpochs.find(({ epoch }) => epoch > leaderEpoch)?.startOffset ?? logEndOffset;
    return leaderEpoch <= this.#leadership.leaderEpoch && offsets.endOffset <= end;
  }

  /**
   * Collects the keys that the manifest lists, and the objects that are missing or damaged. `isComplete` is
   * false if an owned manifest or page cannot be read, because the log may then need owned objects that are
   * not in `listed`.
   */
  async #walk(
    { manifest, startOffset, endOffset }: RemoteLogState,
    owned: readonly string[],
    stored: ReadonlyMap<string, number>,
  ): Promise<{ listed: ReadonlySet<string>; missing: readonly MissingObject[]; isComplete: boolean }> {
    const found = { listed: new Set<string>(), missing: [] as MissingObject[], isComplete: true };
    if (manifest === undefined) return found;
    const { context, partition, topic } = this.#leadership;
    const { catalog, store } = context;
    const borrowed = new BorrowedObjects(context, borrowedPrefixesOf(topic), partition);
    const borrowedSizes = new Map<string, number>();
    for (const each of borrowedPrefixesOf(topic)) {
      for (const kind of OBJECT_KINDS)
        for (const entry of await listSizes(store, folderOf(each, partition.index, kind)))
          borrowedSizes.set(...entry);
    }
    const visit = async (
      object: MissingObject,
      sizeBytes: number,
      open?: () => Promise<readonly Extent[]>,
    ): Promise<void> => {
      const { key } = object;
      found.listed.add(key);
      const exists = (stored.get(key) ?? borrowedSizes.get(key)) === sizeBytes;
      const content = exists ? await unlessDamaged(open) : undefined;
      for (const each of content ?? [])
        await visit(each, storedBytes(each), each.level > 0 ? () => catalog.page(each) : undefined);
      if (content !== undefined || (!exists && (await borrowed.isExplained(key, object.endOffset)))) return;
      found.missing.push({ ...object, isDamaged: exists });
      // A borrowed manifest or page lists no owned objects.
      found.isComplete &&= open === undefined || !isBelow(owned, key);
    };
    const root = { key: manifest.key, baseOffset: startOffset, endOffset };
    await visit(root, manifest.sizeBytes, async () => (await catalog.manifest(manifest)).extents);
    return found;
  }
}

/**
 * Returns the extents that `open` reads from a manifest or page, or undefined if the object is damaged. For a
 * segment, `open` is omitted and the result is empty.
 */
async function unlessDamaged(
  open?: () => Promise<readonly Extent[]>,
): Promise<readonly Extent[] | undefined> {
  try {
    return (await open?.()) ?? [];
  } catch (cause) {
    if (cause instanceof DamagedObjectError) return undefined;
    throw cause;
  }
}
