// Deletes the objects of topics that were deleted or are no longer tiered. It marks the deletion like a
// commit, and waits for `remote.log.cleanup.delay.ms`, so that late uploads arrive and another cluster with
// the same topic can object. Contract: it deletes all objects of a topic or none. The controller keeps the
// topic's prefixes until then, also through a restart.

import {
  bucketKeeper,
  checkNotOwned,
  ownedPrefixesOf,
  type RemoteCommit,
  type RetiredTopic,
} from '@tidemark/controller';
import { invariant, isFailure, TidemarkError, type BrokerId } from '@tidemark/core';
import { findRival, listMarkers, markerKey, putMarker, takeOverCommits } from '../commit-markers.ts';
import { folderOf, OBJECT_KINDS, parseObjectKey } from '../format/object-keys.ts';
import { listManifests } from '../read/stored-manifests.ts';
import { BucketScanner } from '../restore/bucket-scanner.ts';
import { findPrefixUsers } from '../restore/prefix-users.ts';
import { deleteObjects, listPages, listPartitions } from '../store-listing.ts';
import { Incident } from './incident.ts';
import type { ControllerClient } from './remote-commits.ts';
import type { WriterContext } from './writer-context.ts';

/** The objects of one partition below one prefix. */
interface PartitionFolder {
  readonly prefix: string;
  readonly partition: number;
  /** The commits whose markers do not indicate another cluster, lowest version first. */
  readonly own: readonly RemoteCommit[];
  /** The entry of `own` whose marker announces the deletion to other clusters. */
  readonly claim: RemoteCommit;
}

export class PrefixRemover {
  /** Names a topic whose objects were left to another cluster. */
  readonly kept: Incident;
  readonly #context: WriterContext;
  readonly #self: BrokerId;
  readonly #controller: ControllerClient;
  /** When the objects of each marked topic may be deleted, by prefix. All times are monotonic. */
  readonly #deletableMs = new Map<string, number>();
  /** When the latest attempt began, for each prefix whose attempt has not succeeded. */
  readonly #attemptedMs = new Map<string, number>();

  constructor(context: WriterContext, self: BrokerId, controller: ControllerClient) {
    this.#context = context;
    this.#self = self;
    this.#controller = controller;
    this.kept = new Incident(context, 'deleting the objects of a topic');
  }

  /** The `bucketKeeper` does the work. It does no harm if two brokers do. */
  isDue(nowMs: number): boolean {
    if (bucketKeeper(this.#context.image()) === this.#self) return this.#dueTopics(nowMs).length > 0;
    this.#deletableMs.clear();
    this.#attemptedMs.clear();
    return false;
  }

  /** Rejects with ObjectStoreError or TidemarkError. */
  async run(): Promise<void> {
    const { clock } = this.#context;
    // A failure ends the run. Topics that have failed before go last, so that locked objects of one topic do
    // not block the deletion of other topics.
    const turnOf = ({ prefix }: RetiredTopic): number => this.#attemptedMs.get(prefix) ?? -1;
    const due = this.#dueTopics(clock.monotonicMs()).toSorted((one, other) => turnOf(one) - turnOf(other));
    for (const topic of due) {
      this.#attemptedMs.set(topic.prefix, clock.monotonicMs());
      await this.#advance(topic);
      this.#attemptedMs.delete(topic.prefix);
    }
  }

  #dueTopics(nowMs: number): readonly RetiredTopic[] {
    return this.#context
      .image()
      .retiredTopics()
      .filter(({ prefix }) => (this.#deletableMs.get(prefix) ?? nowMs) <= nowMs);
  }

  async #advance(topic: RetiredTopic): Promise<void> {
    const { clock, settings, store } = this.#context;
    const folders = await this.#folders(topic);
    const foreign = await this.#findForeignKey(folders);
    if (foreign !== undefined) {
      this.kept.report(
        `The store has ${foreign}, so the objects below ${topic.prefix} may have records that the deleted topic lacked, or belong to another cluster. They are kept. Restore them with "tidemark restore", or run "tidemark objects list-doubtful".`,
      );
    } else if (!this.#deletableMs.has(topic.prefix)) {
      for (const { prefix, partition, claim } of folders) {
        // Mark only folders that still have markers. Some stores list a folder that was just emptied. Its
        // topic is about to be forgotten, so a new marker would never be deleted.
        if ((await listMarkers(store, prefix, partition)).commits.length > 0)
          await putMarker(store, markerKey(prefix, partition, claim));
      }
      this.#deletableMs.set(topic.prefix, clock.monotonicMs() + settings.cleanupDelayMs);
      return;
    } else await this.#removeUnlessBorrowed(topic.prefix, folders);
    const response = await this.#controller.submit(
      { type: 'forgetRetiredPrefix', prefix: topic.prefix },
      settings.requestTimeoutMs,
    );
    if (isFailure(response)) throw TidemarkError.from(response);
    this.#deletableMs.delete(topic.prefix);
  }

  /**
   * Deletes the objects, unless a topic of another cluster was restored from them. Only topics with the same
   * name are checked, because finding renamed copies would take a manifest of every topic in the bucket.
   */
  async #removeUnlessBorrowed(prefix: string, folders: readonly PartitionFolder[]): Promise<void> {
    const { image, store } = this.#context;
    const user = [...image().topics()].find(({ id }) => image().remoteTopic(id)?.prefix === prefix);
    invariant(user === undefined, 'no topic writes below a prefix that is removed', {
      prefix,
      topic: user?.name,
    });
    const isOwn = (other: string): boolean => checkNotOwned(image(), [other]) !== undefined;
    const users = await findPrefixUsers(
      new BucketScanner(store),
      new Set([prefix]),
      isOwn,
      prefix.split('/')[1],
    );
    if (users.has(prefix)) {
      this.kept.report(
        `The topic in ${users.get(prefix)} was restored from ${prefix}, so the objects of the deleted topic are kept. Take them over in that cluster, or delete that topic and run "tidemark objects list-doubtful".`,
      );
    } else for (const folder of folders) await this.#empty(folder);
  }

  /**
   * Lists the partition folders of the topic from the bucket instead of the metadata, because a newer copy of
   * the cluster can have added partitions.
   */
  async #folders(topic: RetiredTopic): Promise<readonly PartitionFolder[]> {
    const folders: PartitionFolder[] = [];
    const takeOvers = takeOverCommits(topic);
    for (const prefix of ownedPrefixesOf(topic)) {
      for (const partition of await listPartitions(this.#context.store, prefix)) {
        const last = topic.lastCommits[partition] ?? { version: 0, commitId: '' };
        const claim =
          prefix === topic.prefix ? { version: last.version + 1, commitId: 'deleted' } : takeOvers[0]!;
        folders.push({ prefix, partition, claim, own: prefix === topic.prefix ? [last, claim] : takeOvers });
      }
    }
    return folders;
  }

  /**
   * Returns the key of a marker or manifest that shows another cluster, or a commit that the metadata lacks.
   * Undefined if there is none.
   */
  async #findForeignKey(folders: readonly PartitionFolder[]): Promise<string | undefined> {
    const { store } = this.#context;
    for (const { prefix, partition, own, claim } of folders) {
      const markers = await listMarkers(store, prefix, partition);
      const marker = findRival(markers, own)?.key ?? markers.conflictKey;
      if (marker !== undefined) return marker;
      const [newest] = await listManifests(store, prefix, partition);
      if (newest !== undefined && parseObjectKey(newest.key)!.version > claim.version) return newest.key;
    }
    return undefined;
  }

  /** Manifests go first, so that a restore does not find one without its segments. Markers go last. */
  async #empty({ prefix, partition }: PartitionFolder): Promise<void> {
    const { store } = this.#context;
    for (const kind of OBJECT_KINDS) {
      for await (const { objects } of listPages(store, folderOf(prefix, partition, kind)))
        await deleteObjects(
          store,
          objects.map(({ key }) => key).filter((key) => parseObjectKey(key) !== undefined),
        );
    }
    const { commits } = await listMarkers(store, prefix, partition);
    await deleteObjects(
      store,
      commits.map(({ key }) => key),
    );
  }
}
