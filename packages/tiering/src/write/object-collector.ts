// Deletes the objects of a partition that no manifest needs.
//
// Contract: it is safe with outdated metadata, so a deposed leader does no harm. A manifest lists only objects of its predecessor and objects
// that are named after its own version. So if a committed manifest lacks an object of the same or an earlier version, all later ones do.

import { EMPTY_REMOTE_LOG, type RemoteLogState } from '@tidemark/controller';
import type { Partition } from '@tidemark/replica';
import { folderOf, isBelow, OBJECT_KINDS, parseObjectKey } from '../format/object-keys.ts';
import { deleteObjects, listPages } from '../store-listing.ts';
import type { WriterContext } from './writer-context.ts';

/** Further objects are left to a sweep. */
const MAX_QUEUED_KEYS = 1_000;
/** Without a reason, a sweep runs once in this many cleanup delays. */
const DELAYS_PER_SWEEP = 100;

export class ObjectCollector {
  readonly #context: WriterContext;
  readonly #partition: Partition;
  readonly #prefix: string;
  /** When each object may be deleted. All times are monotonic. */
  readonly #queued = new Map<string, number>();
  #nextSweepMs = Infinity;
  /** A sweep must begin at or after this time. */
  #lastWantedSweepMs = -Infinity;
  /** An earlier leader has left objects of this version. They can be deleted after another manifest has been committed with it. */
  abandonedVersion = 0;

  constructor(context: WriterContext, partition: Partition, prefix: string) {
    this.#context = context;
    this.#partition = partition;
    this.#prefix = prefix;
    this.sweepLater();
  }

  /** For objects that a committed manifest has dropped. They stay for `file.delete.delay.ms`, for running reads. */
  deleteLater(keys: readonly string[]): void {
    const dueMs = this.#context.clock.monotonicMs() + (this.#partition.settings.tiering?.deleteDelayMs ?? 0);
    const owned = this.#ownedPrefixes();
    for (const key of keys) {
      if (this.#queued.size >= MAX_QUEUED_KEYS) this.sweepLater();
      else if (owned.some((prefix) => key.startsWith(prefix))) this.#queued.set(key, dueMs);
    }
  }

  /** Called when there may be unknown objects, now or after requests that are still on their way. */
  sweepLater(): void {
    const { clock, settings } = this.#context;
    this.#lastWantedSweepMs = clock.monotonicMs() + settings.cleanupDelayMs;
    this.#nextSweepMs = Math.min(this.#nextSweepMs, this.#lastWantedSweepMs);
  }

  isDue(nowMs: number): boolean {
    return nowMs >= Math.min(this.#nextSweepMs, this.#queued.values().next().value ?? Infinity);
  }

  /** Rejects with ObjectStoreError, and is then still due. */
  async run(): Promise<void> {
    const { clock, settings, store } = this.#context;
    const nowMs = clock.monotonicMs();
    const due = [...this.#queued].filter(([, dueMs]) => dueMs <= nowMs).map(([key]) => key);
    await deleteObjects(store, due);
    for (const key of due) this.#queued.delete(key);
    if (nowMs < this.#nextSweepMs) return;
    await this.#sweep();
    this.#nextSweepMs =
      this.#lastWantedSweepMs > nowMs
        ? this.#lastWantedSweepMs
        : nowMs + DELAYS_PER_SWEEP * settings.cleanupDelayMs;
  }

  async #sweep(): Promise<void> {
    const { store, image } = this.#context;
    const { topicId, index, leaderEpoch } = this.#partition;
    // Both from the same image.
    const [prefixes, state] = [this.#ownedPrefixes(), image().remoteLog(topicId, index) ?? EMPTY_REMOTE_LOG];
    const listed = await this.#listedKeys(state, prefixes);
    const isGarbage = (key: string): boolean => {
      const name = parseObjectKey(key);
      if (name === undefined || listed.has(key) || this.#queued.has(key)) return false;
      if (name.version <= state.version || !key.startsWith(this.#prefix)) return true;
      if (name.leaderEpoch < leaderEpoch && name.version === state.version + 1) {
        this.abandonedVersion = name.version;
        this.sweepLater();
      }
      return false;
    };
    for (const folder of prefixes.flatMap((prefix) =>
      OBJECT_KINDS.map((kind) => folderOf(prefix, index, kind)),
    )) {
      for await (const { objects } of listPages(store, folder))
        await deleteObjects(store, objects.map(({ key }) => key).filter(isGarbage));
    }
  }

  /** A borrowed manifest or page lists no owned objects, and may be gone. */
  async #listedKeys({ manifest }: RemoteLogState, owned: readonly string[]): Promise<ReadonlySet<string>> {
    if (manifest === undefined || !isBelow(owned, manifest.key)) return new Set();
    const { catalog } = this.#context;
    const keys = new Set([manifest.key]);
    const { extents } = await catalog.manifest(manifest);
    for await (const { key } of catalog.walk(extents, (extent) => isBelow(owned, extent.key))) keys.add(key);
    return keys;
  }

  /** A restored topic can also list objects of another cluster, which may still need them. */
  #ownedPrefixes(): readonly string[] {
    const topic = this.#context.image().remoteTopic(this.#partition.topicId);
    return topic?.prefix === this.#prefix ? [topic.prefix, ...topic.adoptedPrefixes] : [];
  }
}
