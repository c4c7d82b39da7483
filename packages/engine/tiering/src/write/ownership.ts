// Uses the commit markers in the bucket to check that no other copy of the cluster writes this partition. A
// restored backup, a copy of the volumes and a recovery of the quorum each create such a copy, which the
// controller cannot fence. A rival is a commit in the bucket that this cluster's metadata lacks.
//
// Contract: a leader that has seen a rival uploads and deletes nothing. A conflict marker stops only the
// deletion of objects.

import { Semaphore } from '@tidemark/async';
import type { RemoteCommit } from '@tidemark/controller';
import { TidemarkError } from '@tidemark/core';
import {
  conflictKey,
  findRival,
  listMarkers,
  markerKey,
  putMarker,
  takeOverCommits,
  type Markers,
} from '../commit-markers.ts';
import type { Leadership } from './leadership.ts';

/**
 * Number of ownership checks per `remote.log.cleanup.delay.ms`. A copy of the cluster waits for that delay
 * before it deletes anything, so even an idle leader writes its conflict marker in time.
 */
const CHECKS_PER_DELAY = 3;

export class Ownership {
  readonly #leadership: Leadership;
  readonly #turns = new Semaphore(1);
  readonly #inheritedVersion: number;
  readonly #checkedAdoptions = new Set<string>();
  /** The version whose marker the last check has found in the bucket, without a rival. */
  #confirmedVersion: number | undefined;
  /** Time at which the last successful check began. All times in this class are monotonic. */
  #checkedMs = -Infinity;
  /**
   * Time since which this leader's commit marker has been in the bucket without a conflict. Infinity before
   * its first commit is checked, and during a conflict.
   */
  #unopposedSinceMs: number;
  /** The markers of earlier commits. They can be deleted at any time. */
  readonly supersededKeys = new Set<string>();
  /**
   * Message for the operator that explains why objects are not deleted and what to do. Undefined without a
   * conflict.
   */
  conflict: string | undefined;
  /** Whether the bucket has a commit that the metadata lacks. */
  isOutdated = false;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#inheritedVersion = leadership.state.version;
    // No other cluster can need the objects of a new log.
    this.#unopposedSinceMs = this.#inheritedVersion === 0 ? -Infinity : Infinity;
  }

  /**
   * Whether this leader has made a commit. Its marker shows copies of the cluster that they are no longer
   * alone.
   */
  get isClaimed(): boolean {
    return this.#leadership.state.version > this.#inheritedVersion;
  }

  /**
   * Whether `check` has found no rival for the latest commit. The next commit must wait for this. Otherwise
   * the leader could reach a higher version than another cluster, and no longer recognize that cluster's
   * marker as a rival.
   */
  get isConfirmed(): boolean {
    return this.#confirmedVersion === this.#leadership.state.version;
  }

  get nextCheckMs(): number {
    return this.#checkedMs + this.#leadership.context.settings.cleanupDelayMs / CHECKS_PER_DELAY;
  }

  /**
   * Earliest monotonic time at which objects may be deleted. The caller must first run a `check` that begins
   * at or after this time, and then read this value again, because the check can postpone it.
   */
  get deletableFromMs(): number {
    return this.#unopposedSinceMs + this.#leadership.context.settings.cleanupDelayMs;
  }

  /**
   * Marks the latest commit, and looks for other clusters. Rejects with ObjectStoreError, or with
   * TidemarkError if there is a rival.
   */
  check(): Promise<void> {
    return this.#turns.run(() => this.#check());
  }

  /** Rejects, after it has recorded that the object `key` belongs to a commit that the metadata lacks. */
  async giveWay(key: string): Promise<never> {
    const { partition, state } = this.#leadership;
    await this.object();
    this.#confirmedVersion = undefined;
    this.isOutdated = true;
    this.conflict = `The store has ${key}, but this cluster knows only version ${state.version} of ${partition.log.name}. Its volumes are an older copy, or another cluster has written there. The partition keeps all records and uploads nothing. Stop the other cluster, if any, and run "tidemark restore ${partition.topic} --detach".`;
    throw new TidemarkError('KAFKA_STORAGE_ERROR', this.conflict);
  }

  /**
   * Writes the conflict marker, which keeps all clusters from deleting objects of the partition below
   * `prefix` until an operator has reviewed them.
   */
  async object(prefix = this.#leadership.prefix): Promise<void> {
    const { context, partition } = this.#leadership;
    // Catch up with the metadata first. A leader that does not yet know that it was replaced would mistake
    // the commits and objects of its successor for those of another cluster.
    await context.commits.catchUp();
    this.#leadership.assertLeading();
    const key = conflictKey(prefix, partition.index);
    this.#opposedBy(key);
    if ((await listMarkers(context.store, prefix, partition.index)).conflictKey === undefined)
      await putMarker(context.store, key);
  }

  async #check(): Promise<void> {
    const { context, prefix, state, topic } = this.#leadership;
    const [startMs, isClaimed] = [context.clock.monotonicMs(), this.isClaimed];
    const markers = await this.#mark(prefix, [state], this.#confirmedVersion === state.version - 1);
    const rival = findRival(markers, [state]);
    if (rival !== undefined) await this.giveWay(rival.key);
    let conflict = markers.conflictKey;
    for (const adopted of topic.adoptedPrefixes) conflict = (await this.#checkAdopted(adopted)) ?? conflict;

    this.#noteSuperseded(markers, state);
    this.#checkedMs = startMs;
    this.#confirmedVersion = state.version;
    this.isOutdated = false;
    this.conflict = undefined;
    if (conflict !== undefined) this.#opposedBy(conflict);
    else if (isClaimed)
      this.#unopposedSinceMs = Math.min(this.#unopposedSinceMs, context.clock.monotonicMs());
  }

  /** Resolves with the key of the conflict marker, if there is one. */
  async #checkAdopted(prefix: string): Promise<string | undefined> {
    const own = takeOverCommits(this.#leadership.topic);
    const markers = await this.#mark(prefix, own, false);
    if (!this.#checkedAdoptions.has(prefix)) this.#unopposedSinceMs = Infinity;
    this.#checkedAdoptions.add(prefix);
    if (findRival(markers, own) !== undefined) {
      await this.object(prefix);
      return conflictKey(prefix, this.#leadership.partition.index);
    }
    this.#noteSuperseded(markers, own[0]!);
    return markers.conflictKey;
  }

  /**
   * Writes the marker of the commit `own[0]` if needed. Resolves with a listing of the markers that either
   * contains a rival, or began after the marker was written.
   *
   * The method lists before it writes, so that the marker of an outdated cluster does not stop the current
   * cluster. It skips that first listing if `followsCheck` says that the previous commit was confirmed.
   */
  async #mark(prefix: string, own: readonly RemoteCommit[], followsCheck: boolean): Promise<Markers> {
    const { context, partition } = this.#leadership;
    const key = markerKey(prefix, partition.index, own[0]!);
    const list = () => listMarkers(context.store, prefix, partition.index);
    if (!followsCheck) {
      const markers = await list();
      const isMarked = own[0]!.commitId === '' || markers.commits.some((each) => each.key === key);
      if (isMarked || findRival(markers, own) !== undefined) return markers;
    }
    this.#leadership.assertLeading();
    await putMarker(context.store, key);
    return list();
  }

  #noteSuperseded({ commits }: Markers, latest: RemoteCommit): void {
    for (const { key, version } of commits) if (version < latest.version) this.supersededKeys.add(key);
  }

  #opposedBy(key: string): void {
    const { log, topic } = this.#leadership.partition;
    this.#unopposedSinceMs = Infinity;
    this.conflict = `The store has ${key}: another cluster uses the objects of ${log.name}, or some of them have records that the partition lacks. Uploads continue, but no object is deleted. Run "tidemark objects list-doubtful ${topic}".`;
  }
}
