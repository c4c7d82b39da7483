// The workload of runs with tiered storage: faults of the store, topics whose settings change all the time,
// and tiering for the topics of the other workloads. After healing, uploads must catch up, and the bucket
// must have exactly the listed objects.

import type { MetadataImage } from '@tidemark/controller';
import { isClientTopic } from '../cluster/checkers/client-history.ts';
import { RECORD_TOPIC } from '../cluster/checkers/replica-checks.ts';
import { ProductionImageView } from '../cluster/nodes/production-image.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import { AlternatingLeaders } from './alternating-leaders.ts';
import { type RemoteLog, RemoteLogChecks, remoteLogsOf } from './remote-log-checks.ts';
import { changeStoreFaults } from './store-faults.ts';
import type { TieredHistory } from './tiered-history.ts';
import { TieredPartition } from './tiered-partition.ts';
import { TieringAdmin } from './tiering-admin.ts';
import {
  MAX_LATE_WRITE_MS,
  STORE_TIMEOUT_MS,
  type TieredTopicOptions,
  type TieringLoadOptions,
  UNCLEAN_TOPIC,
} from './tiering-options.ts';

const ADMIN_PAUSE_MS = 100;
const REPEAT_PAUSE_MS = 400;

export class TieringLoad {
  readonly #world: SimWorld;
  readonly #options: TieringLoadOptions;
  readonly #prng: SimPrng;
  readonly #admin: TieringAdmin;
  readonly #checks: RemoteLogChecks;
  /** By topic ID, including deleted topics. */
  readonly #partitions = new Map<string, readonly TieredPartition[]>();
  /** The newest one that any node has had. */
  #image: MetadataImage | undefined;
  /** The objects when the uploads had caught up. Recurring records keep replacing manifests after that. */
  #keysAfterHealing: readonly string[] | undefined;
  #isStopped = false;

  constructor(world: SimWorld, options: TieringLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#options = options;
    this.#prng = prng;
    this.#admin = new TieringAdmin(world, prng.fork('admin'));
    this.#checks = new RemoteLogChecks(world.objectStore.bucket, world.violations.report, (log) =>
      this.#historyOf(log),
    );
    world.onImage((view) => {
      if (view instanceof ProductionImageView) this.#applied(view.image);
    });
  }

  start(): void {
    const { faultPauseMs, swapPauseMs, topics } = this.#options;
    const leaders = new AlternatingLeaders(this.#world);
    this.#repeat(swapPauseMs, () => leaders.swap());
    if (swapPauseMs === undefined)
      this.#repeat(faultPauseMs, () => changeStoreFaults(this.#world.objectStore, this.#prng));
    this.#repeat(ADMIN_PAUSE_MS, () => this.#createAndEnable());
    this.#repeat(REPEAT_PAUSE_MS, () => this.#admin.repeatCommits(this.#checks.commits.slice(-5)));
    for (const topic of topics) this.#startClients(topic);
  }

  stop(): void {
    this.#isStopped = true;
    this.#world.objectStore.clearFaults();
    this.#shortenIntervals();
  }

  observe(): void {
    this.#checks.observe();
    for (const partition of this.#currentPartitions) partition.observe();
  }

  /** What the run still waits for after healing. */
  get missing(): string | undefined {
    return [
      ...this.#currentPartitions.map(({ missing }) => missing),
      ...remoteLogsOf(this.#image!).map((log) => this.#missingUpload(log)),
    ].find((missing) => missing !== undefined);
  }

  /** What has yet to be removed after healing. */
  get leftover(): string | undefined {
    const { bucket, pendingWrites } = this.#world.objectStore;
    if (pendingWrites > 0) return 'the last write to the store';
    this.#keysAfterHealing ??= bucket.keys();
    const name = this.#checks.leftoverOf(this.#keysAfterHealing) ?? this.#image!.retiredPrefixes()[0];
    return name && `the removal of ${name}`;
  }

  #missingUpload({ topic, partition }: RemoteLog): string | undefined {
    const leader = this.#world.hosts
      .map(({ node }) => node?.replicas?.partition(topic, partition))
      .find((replica) => replica?.isLeader === true);
    if (leader === undefined) return `a leader of ${topic}-${partition}`;
    const { log, lastStableOffset, settings } = leader;
    const from = Math.max(log.remoteEndOffset, log.localLogStartOffset);
    if (settings.tiering?.isCopyDisabled === true || from >= lastStableOffset) return undefined;
    return `the upload of ${log.name} from ${from} to ${lastStableOffset}, due every ${settings.tiering?.uploadIntervalMs} ms`;
  }

  #startClients({ name, pauseMs, deletePauseMs, changePauseMs }: TieredTopicOptions): void {
    const repeat = (everyMs: number | undefined, work: (partition: TieredPartition) => void): void =>
      this.#repeat(everyMs, () => this.#partitionsOf(name).forEach(work));
    repeat(pauseMs, (partition) => partition.produce());
    repeat(pauseMs, (partition) => partition.read());
    repeat(5 * pauseMs, (partition) => partition.lookUp());
    repeat(deletePauseMs, (partition) => partition.deleteRecords());
    // An unclean election can lose a marker.
    if (name !== UNCLEAN_TOPIC) repeat(6 * pauseMs, (partition) => partition.transact());
    this.#repeat(changePauseMs, () => this.#admin.change(name));
    if (changePauseMs !== undefined)
      this.#repeat(this.#options.lateDeletionPauseMs, () => this.#deleteDuringLateUploads(name));
  }

  /** Random faults caused this in fewer than one of a hundred runs. */
  #deleteDuringLateUploads(name: string): void {
    const { clock, objectStore } = this.#world;
    objectStore.clearFaults();
    objectStore.inject({ lateWriteOneIn: 1, maxLateMs: MAX_LATE_WRITE_MS });
    clock.after(STORE_TIMEOUT_MS, () => {
      if (this.#isStopped) return;
      objectStore.clearFaults();
      this.#admin.delete(name);
    });
  }

  #createAndEnable(): void {
    const image = this.#image;
    if (image === undefined) return;
    for (const topic of this.#options.topics)
      if (image.topicByName(topic.name) === undefined) this.#admin.create(topic);
    for (const { id, name } of image.topics())
      if ((name === RECORD_TOPIC || isClientTopic(name)) && image.remoteTopic(id) === undefined)
        this.#admin.enable(name);
  }

  /**
   * The events and dead letters of a queue are tiered with its jobs, but with the default interval, which is
   * longer than a run.
   */
  #shortenIntervals(): void {
    const image = this.#image;
    for (const { id, name, configs } of image?.topics() ?? [])
      if (image?.remoteTopic(id) !== undefined && !configs.has('remote.upload.interval.ms'))
        this.#admin.shortenInterval(name);
    this.#world.clock.after(ADMIN_PAUSE_MS, () => this.#shortenIntervals());
  }

  /**
   * An older image counts, too: it can show a commit that faster nodes have applied together with the end of
   * its prefix.
   */
  #applied(image: MetadataImage): void {
    const logs = remoteLogsOf(image);
    if (image.offset > (this.#image?.offset ?? -1)) {
      this.#image = image;
      for (const topic of this.#options.topics) this.#follow(image, topic);
      this.#checks.changed(logs);
    }
    for (const log of logs) this.#historyOf(log)?.committed(log.prefix, log.state.endOffset);
  }

  #follow(image: MetadataImage, options: TieredTopicOptions): void {
    const found = image.topicByName(options.name);
    if (found === undefined) return;
    const { name: topic, id: topicId } = found;
    const partitions =
      this.#partitions.get(topicId) ??
      found.partitions.map(
        ({ partition }) =>
          new TieredPartition(this.#world, { topic, topicId, partition }, options, this.#prng.fork()),
      );
    this.#partitions.set(topicId, partitions);
    const prefix = image.remoteTopic(topicId)?.prefix;
    if (prefix !== undefined && prefix !== partitions[0]!.history.prefix) {
      // Only their prefix tells these from the first commits of the new one.
      const firsts = this.#checks.commits.filter((log) => log.topicId === topicId && log.state.version === 1);
      this.#world.clock.after(0, () => this.#admin.repeatCommits(firsts));
    }
    for (const { history } of partitions) history.prefix = prefix;
  }

  #historyOf({ topicId, partition }: RemoteLog): TieredHistory | undefined {
    return this.#partitions.get(topicId)?.at(partition)?.history;
  }

  #partitionsOf(topic: string): readonly TieredPartition[] {
    return this.#partitions.get(this.#image?.topicByName(topic)?.id ?? '') ?? [];
  }

  get #currentPartitions(): readonly TieredPartition[] {
    return this.#options.topics.flatMap(({ name }) => this.#partitionsOf(name));
  }

  #repeat(pauseMs: number | undefined, work: () => void): void {
    if (pauseMs === undefined) return;
    this.#world.clock.after(this.#prng.below(2 * pauseMs), () => {
      if (this.#isStopped) return;
      work();
      this.#repeat(pauseMs, work);
    });
  }
}
