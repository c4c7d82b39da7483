// Whether the bucket agrees that this leader's metadata is the only history of its partition. A backup, a copy of the volumes and a recovery
// of the quorum each start another history, which the controller cannot fence.
// Contract: a leader that has seen a rival uploads and deletes nothing. A conflict marker stops only the deletion of objects.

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

/** Checks per cleanup delay, so that an idle leader objects before a copy of its cluster may delete anything. */
const CHECKS_PER_DELAY = 3;

export class Ownership {
  readonly #leadership: Leadership;
  readonly #turns = new Semaphore(1);
  readonly #inheritedVersion: number;
  readonly #checkedAdoptions = new Set<string>();
  /** The version whose marker the last check has found in the bucket, without a rival. */
  #confirmedVersion: number | undefined;
  /** All times are monotonic. */
  #checkedMs = -Infinity;
  /** Since when other clusters have had the chance to object, and none has. Infinity before that. */
  #unopposedSinceMs: number;
  /** The markers of earlier commits. They can be deleted at any time. */
  readonly supersededKeys = new Set<string>();
  /** Why objects are not deleted, with the next step. */
  conflict: string | undefined;
  /** Whether the bucket has a commit that the metadata lacks. */
  isOutdated = false;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#inheritedVersion = leadership.state.version;
    // No other cluster can need the objects of a new log.
    this.#unopposedSinceMs = this.#inheritedVersion === 0 ? -Infinity : Infinity;
  }

  /** Whether this leader has made a commit. Its marker shows copies of the cluster that they are no longer alone. */
  get isClaimed(): boolean {
    return this.#leadership.state.version > this.#inheritedVersion;
  }

  /** Whether the latest commit has passed a check. The next one must wait for that, or a leader could overtake its rival. */
  get isConfirmed(): boolean {
    return this.#confirmedVersion === this.#leadership.state.version;
  }

  get nextCheckMs(): number {
    return this.#checkedMs + this.#leadership.context.settings.cleanupDelayMs / CHECKS_PER_DELAY;
  }

  /** Objects may be deleted after a check that began at or after this time, unless that check has moved it. */
  get deletableFromMs(): number {
    return this.#unopposedSinceMs + this.#leadership.context.settings.cleanupDelayMs;
  }

  /** Marks the latest commit, and looks for other clusters. Rejects with ObjectStoreError, or with TidemarkError if there is a rival. */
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

  /** Keeps all clusters from deleting objects of the partition below `prefix`, until an operator has looked at them. */
  async object(prefix = this.#leadership.prefix): Promise<void> {
    const { context, partition } = this.#leadership;
    // The commits and objects of a successor look foreign to a leader that does not know of it yet.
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
   * Resolves with a listing that has a rival, or that began after the first of the `own` commits was marked. It looks before it writes,
   * so that an outdated cluster does not stop the current one, unless `followsCheck` says that the commit follows a confirmed one.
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
