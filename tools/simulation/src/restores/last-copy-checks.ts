// Checks every deletion of every site, in the bucket and on the disks, against the histories of all sites.
// The races that docs/internals/tiered-storage.md admits are exempt, each in one method.

import { borrowedPrefixesOf } from '@tidemark/controller';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import type { SimClock } from '../ports/sim-clock.ts';
import type { StoreWrite } from '../ports/sim-object-store.ts';
import {
  type BucketContents,
  isConflictMarker,
  isMarker,
  partitionFolderOf,
  prefixOf,
} from './bucket-contents.ts';
import type { AcknowledgedRecord } from './partition-history.ts';
import { CLEANUP_DELAY_MS } from './restore-options.ts';
import { leaderOf, replicasOf, type Site, type SitePartition } from './site.ts';

interface Put {
  readonly site: Site;
  readonly key: string;
  readonly sentMs: number;
  readonly atMs: number;
}

/** The longest time from a look at the bucket to the deletion that relies on it, with a slow store. */
const CHECK_TO_DELETION_MS = 1_000;
/** Brokers learn a little later that `retention.ms` was raised. */
const RETENTION_SLACK_MS = 100;

export class LastCopyChecks {
  readonly sites: Site[] = [];
  /** By value. */
  readonly records = new Map<string, AcknowledgedRecord>();
  /** The objects that an outsider has deleted. */
  readonly lostKeys: string[] = [];
  /** The prefixes whose metadata went back in time. */
  readonly recoveredPrefixes = new Set<string>();
  readonly #clock: SimClock;
  readonly #contents: BucketContents;
  readonly #report: ReportViolation;
  readonly #puts: Put[] = [];
  readonly #deletedMs = new Map<string, number>();

  constructor(clock: SimClock, contents: BucketContents, report: ReportViolation) {
    this.#clock = clock;
    this.#contents = contents;
    this.#report = report;
  }

  /** Called after a write has changed the bucket. */
  written(site: Site, { operation, key, sentMs }: StoreWrite): void {
    if (operation === 'delete') {
      this.#deletedMs.set(key, this.#clock.monotonicMs());
      this.#checkDeletion(site, key, sentMs);
      return;
    }
    this.#contents.stored(key);
    this.#puts.push({ site, key, sentMs, atMs: this.#clock.monotonicMs() });
    if (isConflictMarker(key) && this.hasOneHistory(prefixOf(key)))
      this.#report('false-conflict', `${site.name} wrote ${key}, although the prefix has only one history`);
  }

  loseObject(key: string): void {
    this.#clock.trace.note('an outsider deletes', key);
    this.#contents.bucket.delete(key);
    this.#deletedMs.set(key, this.#clock.monotonicMs());
    this.lostKeys.push(key);
  }

  hasOneHistory(prefix: string): boolean {
    return (
      !this.recoveredPrefixes.has(prefix) && this.sites.filter(({ owned }) => owned.has(prefix)).length === 1
    );
  }

  /**
   * Whether the site has finished the deletion of a topic, and has left `prefix` to a copy in another
   * cluster.
   */
  isLeftToCopy(site: Site, prefix: string): boolean {
    return !site.image.retiredPrefixes().includes(prefix) && this.#copyManifests(site, prefix).length > 0;
  }

  /** Call it often, and before the volumes are copied. */
  observe(): void {
    for (const site of this.sites.filter(({ state }) => state !== 'lost')) {
      const { partitions } = site;
      if (site.hasStoreFaults || !site.isHealthy) site.disturbedMs = this.#clock.monotonicMs();
      for (const partition of partitions) {
        this.#expire(partition);
        this.#checkDisks(partition);
        this.#checkLogStart(partition);
      }
    }
  }

  #expire({ site, topic, history }: SitePartition): void {
    const retentionMs = Number(site.image.topicConfigs(topic).get('retention.ms'));
    const expiryMs = this.#clock.wallMs() + RETENTION_SLACK_MS - retentionMs;
    if (retentionMs >= 0) history.release(({ timestampMs }) => timestampMs <= expiryMs);
  }

  #checkDeletion(deleter: Site, key: string, sentMs: number): void {
    const partitions = this.sites.flatMap((site) => (site.state === 'lost' ? [] : site.partitions));
    for (const value of this.#contents.valuesIn(key)) {
      const record = this.records.get(value);
      if (record === undefined || this.#contents.hasCopy(value)) continue;
      const holders = partitions.filter(({ history }) => history.kept.includes(record));
      const isOnDisk = holders.some(({ history }) => record.offset >= history.diskStart);
      if (!record.isReleased && !isOnDisk && !this.#isUnmarkedRound(deleter, key)) {
        const what = `${deleter.name} deleted ${key}, the last copy of ${value} at offset ${record.offset}`;
        this.#report('last-copy-deleted', what);
      }
    }
    for (const partition of partitions) {
      const { site, name, history, manifest, remote } = partition;
      if (remote === undefined) continue;
      if (site !== deleter && borrowedPrefixesOf(remote).includes(prefixOf(key))) {
        if (this.#mustSpareCopy(deleter, prefixOf(key), remote.prefix, sentMs))
          this.#report(
            'last-copy-deleted',
            `${deleter.name} deleted ${key} with its topic, but ${name} borrows it`,
          );
        continue;
      }
      const needed = history.kept.find(
        ({ value, offset }) =>
          offset < history.diskStart && this.#contents.pathTo(value, manifest)?.includes(key),
      );
      if (needed === undefined || (site !== deleter && this.#wasUnseen(site, deleter, key, sentMs))) continue;
      this.#report(
        'last-copy-deleted',
        `${deleter.name} deleted ${key}, which ${name} needs for offset ${needed.offset}`,
      );
    }
  }

  /**
   * The manifests by which other clusters have shown, since `site` deleted a topic, that they have a copy of
   * it.
   */
  #copyManifests(site: Site, prefix: string): readonly Put[] {
    const retired = site.retired.get(prefix);
    if (retired === undefined) return [];
    return this.#puts.filter(
      ({ key }) =>
        this.#contents.isManifestOfCopy(key, retired.topicPrefix) &&
        !site.owned.has(prefixOf(key)) &&
        (this.#deletedMs.get(key) ?? Infinity) > retired.atMs,
    );
  }

  /**
   * Retention ignores the copies of a topic. The removal of a deleted topic, which begins after the cleanup
   * delay, must spare a copy that had a manifest at the deletion, unless an outsider has damaged that copy.
   */
  #mustSpareCopy(deleter: Site, prefix: string, copyPrefix: string, sentMs: number): boolean {
    const deletedMs = deleter.retired.get(prefix)?.atMs ?? Infinity;
    return (
      sentMs >= deletedMs + CLEANUP_DELAY_MS &&
      !this.lostKeys.some((key) => key.startsWith(copyPrefix)) &&
      this.#copyManifests(deleter, prefix).some(
        ({ key, atMs }) => key.startsWith(copyPrefix) && atMs < deletedMs,
      )
    );
  }

  /**
   * The race in which a site is down or cut off during the cleanup delay of another one, and has left no
   * marker since they parted.
   */
  #wasUnseen(site: Site, deleter: Site, key: string, sentMs: number): boolean {
    const prefix = prefixOf(key);
    const wasAway = Math.max(site.disturbedMs, site.owned.get(prefix) ?? 0) > sentMs - CLEANUP_DELAY_MS;
    const hasMarked = this.#markersOf(site, key).some(
      ({ atMs }) => atMs > deleter.owned.get(prefix)! && atMs < sentMs - CHECK_TO_DELETION_MS,
    );
    return wasAway && !hasMarked;
  }

  /**
   * The race in which a deleted topic takes the last round of a lost site with it, which has no marker and
   * which no leader has seen.
   */
  #isUnmarkedRound(deleter: Site, key: string): boolean {
    const { site, atMs } = this.#puts.find((put) => put.key === key)!;
    return (
      site !== deleter &&
      deleter.image.retiredPrefixes().includes(prefixOf(key)) &&
      !this.#markersOf(site, key).some((marker) => marker.sentMs >= atMs) &&
      !this.#contents.exists(`${partitionFolderOf(key)}commits/conflict`)
    );
  }

  /** The race between the check that an object exists and the deletion of its records from the disk. */
  #hasJustVanished(key: string): boolean {
    return this.#deletedMs.get(key)! > this.#clock.monotonicMs() - CHECK_TO_DELETION_MS;
  }

  #markersOf(site: Site, key: string): readonly Put[] {
    const folder = partitionFolderOf(key);
    return this.#puts.filter((put) => put.site === site && isMarker(put.key) && put.key.startsWith(folder));
  }

  #checkDisks(partition: SitePartition): void {
    const { name, history, manifest, remote } = partition;
    const from = history.diskStart;
    const starts = replicasOf(partition).map((each) => each.partition.localLog.logStartOffset);
    history.diskStart = Math.max(from, ...starts);
    // Switching tiering off deletes the records that have left the disks.
    if (remote === undefined) history.release(({ offset }) => offset < history.diskStart);
    for (const { value, offset } of history.kept) {
      if (offset < from || offset >= history.diskStart) continue;
      const path = this.#contents.pathTo(value, manifest);
      const missing = path?.find((key) => !this.#contents.exists(key) && !this.#hasJustVanished(key));
      if (path !== undefined && missing === undefined) continue;
      const why = path === undefined ? `${manifest} does not list it` : `${missing} is missing`;
      this.#report('deleted-without-object', `${name} deleted offset ${offset} from a disk, but ${why}`);
    }
  }

  #checkLogStart(partition: SitePartition): void {
    const { name, history, remote } = partition;
    const start = leaderOf(partition)?.partition.log.logStartOffset ?? 0;
    // A topic follows the owner of the objects that it has borrowed.
    if (remote !== undefined && borrowedPrefixesOf(remote).length > 0)
      history.release(({ offset, isReleased }) => isReleased && offset < start);
    const first = history.kept[0];
    if (first !== undefined && first.offset < start)
      this.#report(
        'lost-write',
        `${name} starts at ${start}, but offset ${first.offset} was neither deleted nor expired`,
      );
  }
}
