// What must hold some time after the last step, when all sites run with a working store. A partition with one
// history must work, and repair what it can. Any other partition must either work or report a problem.

import { borrowedPrefixesOf } from '@tidemark/controller';
import { isFailure } from '@tidemark/core';
import { parseObjectKey, markerKey, takeOverCommits } from '@tidemark/tiering';
import { HEALING_MS } from '../cluster/run-seed.ts';
import { isConflictMarker, isMarker, partitionFolderOf, prefixOf } from './bucket-contents.ts';
import { fetchAndCheck } from './partition-clients.ts';
import type { AcknowledgedRecord } from './partition-history.ts';
import { CLEANUP_DELAY_MS } from './restore-options.ts';
import type { RestoreWorld } from './restore-world.ts';
import { leaderOf, type Site, type SitePartition } from './site.ts';

const POLL_MS = 250;
const READ_ATTEMPTS = 20;

export class FinalAudit {
  readonly #world: RestoreWorld;

  constructor(world: RestoreWorld) {
    this.#world = world;
  }

  async run(): Promise<void> {
    const { clock, checks, sites, violations } = this.#world;
    clock.trace.note('healing');
    for (const site of sites) {
      site.store.clearFaults();
      // Without an election, the next sweep could be 100 cleanup delays away.
      if (checks.lostKeys.length > 0) site.crash('paused');
      site.start();
    }
    // The deletions that the last steps have caused are checked, too.
    await clock.advance(2.5 * CLEANUP_DELAY_MS);
    const isDone = (): boolean =>
      violations.first !== undefined || (this.#missing ?? this.#leftover) === undefined;
    if (!(await this.#world.until(HEALING_MS, isDone, POLL_MS))) {
      const what = `${HEALING_MS} ms after the last step, the run still waits for ${this.#missing ?? this.#leftover}`;
      violations.report(this.#missing === undefined ? 'removed-record-kept' : 'liveness', what);
    }
    for (const partition of sites.flatMap(({ partitions }) => partitions)) await this.#readAll(partition);
    for (const site of sites) if (violations.first === undefined) await this.#checkLeftToCopies(site);
  }

  /**
   * The operator must be able to find the objects that a deleted topic has left to a copy, also after
   * restarts.
   */
  async #checkLeftToCopies(site: Site): Promise<void> {
    const { checks, clock, contents, violations } = this.#world;
    for (const { topicPrefix: prefix } of site.retired.values()) {
      const isKept = checks.isLeftToCopy(site, prefix) && contents.bucket.keys(prefix).length > 0;
      const isRestoredAgain = site.partitions.some(
        ({ remote }) => remote && [...remote.adoptedPrefixes, ...borrowedPrefixesOf(remote)].includes(prefix),
      );
      if (!isKept || isRestoredAgain) continue;
      const request = { storedTopic: prefix.split('/')[1]!, deleteIds: [] };
      const listing = await clock.settle(
        site.brokers[0]!.restores.resolveDoubtfulObjects('id', request, HEALING_MS),
      );
      if (isFailure(listing) || listing?.folders.some((each) => each.prefix === prefix) !== true)
        violations.report(
          'removed-record-kept',
          `${site.name} keeps ${prefix}, but does not list it as doubtful`,
        );
    }
  }

  get #missing(): string | undefined {
    for (const site of this.#world.sites) {
      if (!site.isHealthy) return `the nodes and replicas of ${site.name}`;
      const missing = site.partitions.map((each) => this.#missingOf(each)).find((each) => each !== undefined);
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  #missingOf(partition: SitePartition): string | undefined {
    const { name, site, history, manifest, remote } = partition;
    if (remote === undefined) return undefined;
    const { log, lastStableOffset } = leaderOf(partition)!.partition;
    const problems = site.brokers.flatMap(({ remoteLogs }) => [...remoteLogs.problems()]);
    const problem = problems[0]?.cause;
    const damaged = history.kept.filter((record) => !this.#isStored(record, manifest));
    const isBeyondRepair = damaged.some(({ offset }) => offset < history.diskStart);
    const mustWork = this.#isUndisputed(partition) && !isBeyondRepair && !this.#hasLostReleased(partition);
    const replaceable = this.#isUndisputed(partition) ? this.#replaceableSegment(partition) : undefined;
    if (replaceable !== undefined) return `${name} to replace ${replaceable}`;
    if (!mustWork && problem !== undefined) return undefined;
    // The owner of borrowed objects may delete them.
    const lost = damaged.find(({ offset }) => remote.source === undefined || offset >= history.diskStart);
    const status = problem === undefined ? 'no problem is reported' : problem;
    if (log.remoteEndOffset < lastStableOffset)
      return `the upload of ${name} from ${log.remoteEndOffset} to ${lastStableOffset}: ${status}`;
    if (lost !== undefined) return `the missing objects of ${name} with offset ${lost.offset}: ${status}`;
    const { sites, recoveredPrefixes, lostKeys } = this.#world.checks;
    const isQuiet = sites.length === 1 && recoveredPrefixes.size === 0 && lostKeys.every(isMarker);
    // A read that failed during a fault of the store is reported for a minute.
    const alarm = problems.find(({ activity, topic }) => activity !== 'read' || topic !== '');
    return isQuiet && alarm !== undefined
      ? `the end of a false alarm in ${site.name}: ${alarm.cause}`
      : undefined;
  }

  /**
   * An object that no committed manifest lists, below a prefix with one history. A partition may keep one
   * marker.
   */
  get #leftover(): string | undefined {
    const { checks, contents, sites } = this.#world;
    for (const site of sites) {
      const listed = new Set(site.partitions.flatMap(({ manifest }) => contents.treeOf(manifest)));
      const markers = new Set(site.partitions.map(({ remote, index }) => `${remote?.prefix}${index}/`));
      const keys = contents.bucket.keys();
      // A conflict below an adopted prefix also stops the deletions below the topic's own one.
      const adopted = site.partitions.flatMap(({ remote }) => remote?.adoptedPrefixes ?? []);
      const hasConflict = keys.some((key) => isConflictMarker(key) && adopted.includes(prefixOf(key)));
      if (hasConflict || !site.partitions.every((each) => this.#isIntact(each))) continue;
      // A deleted topic keeps its objects for the same reason. Only its markers still show what it had
      // adopted.
      const isKeptForSource = (prefix: string): boolean => {
        const takeOver = markerKey('', 0, takeOverCommits({ prefix, adoptedPrefixes: [] })[0]!)
          .split('/')
          .at(-1)!;
        return keys.some((key) => isConflictMarker(key) && keys.includes(key.replace(/[^/]+$/, takeOver)));
      };
      const leftToCopies = [...site.retired.keys()].filter((prefix) => checks.isLeftToCopy(site, prefix));
      const leftover = keys.find((key) => {
        const prefix = prefixOf(key);
        if (!site.owned.has(prefix) || !checks.hasOneHistory(prefix) || listed.has(key)) return false;
        if (leftToCopies.includes(prefix)) return false;
        return !(isMarker(key) && markers.delete(partitionFolderOf(key))) && !isKeptForSource(prefix);
      });
      if (leftover !== undefined) return `the removal of ${leftover}`;
    }
    return undefined;
  }

  /**
   * A missing segment whose records are on the disk. Other lost segments are no excuse, but a missing
   * manifest or page is.
   */
  #replaceableSegment({ manifest, history }: SitePartition): string | undefined {
    const { contents } = this.#world;
    const missing = contents.treeOf(manifest).filter((key) => !contents.exists(key));
    if (!missing.every((key) => key.includes('/segments/'))) return undefined;
    return missing.find((key) => parseObjectKey(key)!.offsets!.baseOffset >= history.diskStart);
  }

  #isUndisputed({ remote }: SitePartition): boolean {
    return this.#world.checks.hasOneHistory(remote!.prefix) && remote!.source === undefined;
  }

  /**
   * Records that may be deleted are not in the history, but a partition can still have them, and miss their
   * objects.
   */
  #hasLostReleased(partition: SitePartition): boolean {
    const { history } = partition;
    const { logStartOffset } = leaderOf(partition)!.partition.log;
    const isKeeping = logStartOffset < Math.min(history.kept[0]?.offset ?? Infinity, history.diskStart);
    return isKeeping && !this.#isIntact(partition);
  }

  #isIntact({ manifest }: SitePartition): boolean {
    const { contents } = this.#world;
    return contents.treeOf(manifest).every((key) => contents.exists(key));
  }

  #isStored({ value }: AcknowledgedRecord, manifest: string | undefined): boolean {
    const { contents } = this.#world;
    return contents.pathTo(value, manifest)?.every((key) => contents.exists(key)) === true;
  }

  /**
   * Each record that is on the disk or has all its objects must be readable. The others must not be skipped.
   */
  async #readAll(partition: SitePartition): Promise<void> {
    const { clock, violations } = this.#world;
    const { site, name, history } = partition;
    let position = 0;
    for (const record of history.kept) {
      const isReadable = (): boolean => {
        const { manifest } = site.partitions.find((each) => each.history === history)!;
        return (
          history.kept.includes(record) &&
          (record.offset >= history.diskStart || this.#isStored(record, manifest))
        );
      };
      for (let attempt = 0; position <= record.offset && violations.first === undefined; attempt++) {
        position = await clock.settle(fetchAndCheck(partition, record.offset, violations.report));
        if (position > record.offset || !isReadable()) break;
        if (attempt === READ_ATTEMPTS)
          violations.report('liveness', `offset ${record.offset} of ${name} cannot be read`);
        await clock.advance(POLL_MS);
      }
    }
  }
}
