// Plans how each topic of a backup is restored.
//
// No restored partition of a user topic ends below the offset that it had at the backup (its cut). If the
// bucket lacks the records up to that offset, the partition starts empty at that offset, as if retention had
// deleted them.

import {
  brokerConfigWith,
  checkTopicOverrides,
  describeProblems,
  NO_LIMIT,
  REMOTE_STORAGE_CONFIG,
  topicConfigOf,
} from '@tidemark/config';
import {
  admittedBrokers,
  borrowedPrefixesOf,
  EMPTY_REMOTE_LOG,
  isDisputedDefault,
  originalReplicas,
  ownedPrefixesOf,
  restoredEndOffset,
  type MetadataImage,
  type RemoteTopic,
  type RestoredTail,
  type RestoredTopic,
  type TopicImage,
} from '@tidemark/controller';
import { hostCount, isInternalTopic, partitionName, TidemarkError, type TopicId } from '@tidemark/core';
import {
  finishUploads,
  generationId,
  inspectPartition,
  isTransient,
  listPartitions,
  type Generation,
  type InspectedPartition,
  type PartitionReport,
} from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';
import { EMPTY_CUT, type BackupManifest, type StoredPartition } from '../backup-format.ts';
import type { BackedUpTopicReport, ClusterRestoreRequest } from './restore-types.ts';
import { planCopy } from './restored-copies.ts';
import { planUnstableRecords } from './unstable-records.ts';

export interface TopicPlan {
  readonly topic: RestoredTopic;
  readonly report: BackedUpTopicReport;
  readonly warnings: readonly string[];
  /**
   * True if tiered storage contains transactions of this topic that were committed after the backup. The
   * restore rolls them back.
   */
  readonly hasLaterCommits: boolean;
}

type PartitionPlan = RestoredTopic['partitions'][number];
type Retention = ReadonlyMap<string, string>;
type Cut = Omit<StoredPartition, 'partition' | 'topicId'>;

export class TopicPlanner {
  /**
   * The number of distinct hosts with an active broker, which caps the default replication factor of restored
   * topics.
   */
  readonly hosts: number;
  readonly #context: BackupContext;
  readonly #request: ClusterRestoreRequest;
  readonly #manifest: BackupManifest;
  readonly #source: MetadataImage;
  readonly #cuts: ReadonlyMap<string, Cut>;
  /** Map from the ID of each topic whose log the backup copied to its retention settings at that time. */
  readonly #copied: ReadonlyMap<TopicId, Retention>;

  /** `source` is the metadata image that is stored in the backup. */
  constructor(
    context: BackupContext,
    request: ClusterRestoreRequest,
    manifest: BackupManifest,
    source: MetadataImage,
  ) {
    const { image } = context.metadata;
    this.hosts = Math.max(1, hostCount(admittedBrokers(image).filter(({ id }) => image.isActive(id))));
    this.#context = context;
    this.#request = request;
    this.#manifest = manifest;
    this.#source = source;
    this.#copied = new Map(manifest.copiedTopics.map(({ topicId, retention }) => [topicId, retention]));
    this.#cuts = new Map(
      manifest.partitions.map((each) => [partitionName(each.topicId, each.partition), each]),
    );
  }

  /**
   * Plans the restore of one topic: from tiered storage, from the backup's copy, or without records if
   * neither exists. Rejects with ObjectStoreError or TidemarkError.
   */
  async plan(topic: TopicImage): Promise<TopicPlan> {
    const remote = this.#source.remoteTopic(topic.id);
    if (remote !== undefined) return this.#planTiered(topic, remote);
    if (this.#copied.has(topic.id)) return this.#planCopied(topic);
    // An internal topic starts at offset 0, because the restore writes its records anew. An excluded topic
    // starts empty at its former end offset.
    const cuts = topic.partitions.map(({ partition }) =>
      isInternalTopic(topic.name) ? EMPTY_CUT : this.#partitionCut(topic, partition),
    );
    return {
      topic: {
        ...this.#topicPlacement(topic),
        configs: lastingConfigs(topic),
        partitions: cuts.map(emptyAt),
      },
      report: {
        ...this.#reportNames(topic),
        hasRecords: false,
        lostOffsets: sum(cuts.map(offsetCount)),
        partitions: [],
      },
      warnings: [],
      hasLaterCommits: false,
    };
  }

  async #planCopied(topic: TopicImage): Promise<TopicPlan> {
    const { scanner } = this.#context;
    const { configs } = this.#settings(topic, this.#copied.get(topic.id));
    const planned = await scanner.mapPartitions(
      topic.partitions.map(({ partition }) => partition),
      (partition) =>
        planCopy(
          scanner.store,
          this.#manifest,
          { ...this.#partitionCut(topic, partition), partition },
          false,
        ),
    );
    const partitions = planned.map(({ copy }, partition) => ({
      restored: copy && {
        minEndOffset: 0,
        tails: [],
        internalBatches: this.#internalBatches(topic, partition),
        copy,
      },
    }));
    const reports = planned.map(({ report }) => report);
    const lostOffsets = sum(reports.map(({ unreadableOffsets }) => unreadableOffsets));
    return {
      topic: { ...this.#topicPlacement(topic), configs, partitions },
      report: { ...this.#reportNames(topic), hasRecords: true, lostOffsets, partitions: reports },
      warnings: [],
      hasLaterCommits: false,
    };
  }

  async #planTiered(topic: TopicImage, remote: RemoteTopic): Promise<TopicPlan> {
    const { clock, scanner } = this.#context;
    const { takenMs } = this.#manifest;
    const { generation, others } = await this.#generations(remote);
    const { configs, retentionMs } = this.#settings(topic, generation?.topic.retention);
    const count = Math.max(topic.partitions.length, generation?.partitionCount ?? 0);
    const inspected = await scanner.mapPartitions(
      Array.from({ length: count }, (_, partition) => partition),
      (partition) => inspectPartition(scanner.store, remote.prefix, partition, clock.wallMs() - retentionMs),
    );
    const planned = await scanner.mapPartitions([...inspected.keys()], (at) =>
      this.#planPartition(topic, inspected[at]!),
    );
    const lostOffsets = sum(planned.map((each) => each.lostOffsets));
    const source = {
      prefixes: generation?.topic.prefixes ?? ownedPrefixesOf(remote),
      borrowedPrefixes: generation?.topic.borrowedPrefixes ?? borrowedPrefixesOf(remote),
      fingerprint: generation?.fingerprint ?? 0,
    };
    const beside = (prefix: string): string =>
      `tidemark restore ${topic.name} --generation=${generationId(prefix)} --as NAME`;
    const warnings = others
      .filter(
        ({ writtenMs, topic: { borrowedPrefixes } }) =>
          writtenMs > takenMs || borrowedPrefixes.includes(remote.prefix),
      )
      .map(
        ({ prefix }) =>
          `The bucket also has a later topic with the name ${topic.name}. To restore it beside this one, run "${beside(prefix)}".`,
      );
    if (lostOffsets > 0 && generation !== undefined)
      warnings.push(
        `Partitions of ${topic.name} start empty, because their uploads end before the backup. To get the uploaded records, run "${beside(remote.prefix)}".`,
      );
    return {
      topic: { ...this.#topicPlacement(topic), configs, source, partitions: planned.map(({ plan }) => plan) },
      report: {
        ...this.#reportNames(topic),
        hasRecords: true,
        lostOffsets,
        partitions: planned.map(({ report }) => report),
      },
      warnings,
      hasLaterCommits: inspected.some(({ transactions }) => (transactions?.latestMs ?? -1) > takenMs),
    };
  }

  /**
   * Looks up a tiered topic in the bucket, where each incarnation of a topic name is a generation. Returns
   * the generation that the backup refers to (undefined if it has no valid manifest), and all other
   * generations of that name.
   */
  async #generations({ prefix }: RemoteTopic): Promise<{
    readonly generation: Generation | undefined;
    readonly others: readonly Generation[];
  }> {
    const { prng, scanner } = this.#context;
    const [cluster, name] = prefix.split('/');
    const all = await scanner.generations(await scanner.prefixes(cluster!, name!));
    const generation = all.find((each) => each.prefix === prefix);
    const others = all.filter((each) => each !== generation);
    if (generation === undefined || !this.#request.finishUploads || this.#request.validateOnly)
      return { generation, others };
    await scanner.mapPartitions(await listPartitions(scanner.store, prefix), (partition) =>
      finishUploads(scanner, prng, generation, partition),
    );
    return { generation: (await scanner.generations([prefix]))[0], others };
  }

  async #planPartition(
    topic: TopicImage,
    { state, report, scheduledEndOffset = 0 }: InspectedPartition,
  ): Promise<{
    readonly plan: PartitionPlan;
    readonly report: PartitionReport;
    readonly lostOffsets: number;
  }> {
    const cut = this.#partitionCut(topic, report.partition);
    const { highWatermark } = cut;
    const { copy, damage: copyDamage = '' } = await planUnstableRecords(
      this.#context,
      this.#manifest,
      cut,
      state,
    );
    if (state.manifest === undefined || (state.endOffset < highWatermark && copy === undefined)) {
      const [range, lostOffsets] = [
        { startOffset: highWatermark, endOffset: highWatermark },
        offsetCount(cut),
      ];
      const damage =
        report.damage ||
        copyDamage ||
        `its uploads end at offset ${state.endOffset}, but reached ${highWatermark} at the backup`;
      return {
        plan: { remoteLog: { ...EMPTY_REMOTE_LOG, ...range, version: state.version } },
        report: {
          ...report,
          ...range,
          sizeBytes: 0,
          damage: cut.isUploaded && lostOffsets > 0 ? damage : '',
        },
        lostOffsets,
      };
    }
    const earlier = this.#source.restoredPartition(topic.id, report.partition);
    const tails = [
      ...(earlier?.tails ?? []),
      this.#planTail(topic, cut, state.endOffset, scheduledEndOffset),
    ].filter(({ fromOffset, endOffset }) => Math.max(fromOffset, state.startOffset) < endOffset);
    const internalBatches = this.#internalBatches(topic, report.partition);
    const restored =
      tails.length + internalBatches.length === 0 && copy === undefined
        ? undefined
        : { minEndOffset: 0, tails, internalBatches, copy };
    const endOffset = copy === undefined ? report.endOffset : restoredEndOffset(copy);
    const notUploadedOffsets = Math.max(0, report.endOffset + report.notUploadedOffsets - endOffset);
    return {
      plan: { remoteLog: state, restored },
      report: { ...report, endOffset, notUploadedOffsets, damage: report.damage || copyDamage },
      lostOffsets: 0,
    };
  }

  #internalBatches(topic: TopicImage, partition: number): Cut['internalBatches'] {
    const latest = this.#partitionCut(topic, partition).internalBatches;
    const earlier = this.#source.restoredPartition(topic.id, partition)?.internalBatches ?? [];
    return [
      ...earlier.filter(({ producerId }) => !latest.some((each) => each.producerId === producerId)),
      ...latest,
    ];
  }

  #planTail({ name }: TopicImage, cut: Cut, endOffset: number, scheduledEndOffset: number): RestoredTail {
    // Roll back the undecided transactions, and also the prepared transactions whose records were already
    // uploaded. `unstable-records.ts` appends the latter again at the end of the log.
    const undecided = cut.open.filter(
      ({ outcome, firstOffset }) =>
        outcome === 'undecided' || (outcome === 'prepared' && firstOffset < endOffset),
    );
    const fromOffset = Math.min(cut.unscheduledOffset, ...undecided.map(({ firstOffset }) => firstOffset));
    return {
      fromOffset,
      cutOffset: cut.highWatermark,
      endOffset,
      undecided,
      isProgress: (this.#source.queueOwning(name)?.role ?? 'jobs') !== 'jobs',
      scheduledEndOffset: fromOffset < scheduledEndOffset ? scheduledEndOffset : 0,
    };
  }

  /**
   * Returns the settings of a restored topic. Where this cluster's defaults would delete records that the
   * source cluster kept, the source's retention settings become overrides of the topic. So they do where the
   * brokers disagree, because the default of this broker may not be the one that stays.
   */
  #settings(
    topic: TopicImage,
    retention: Retention | undefined,
  ): { readonly configs: ReadonlyMap<string, string>; readonly retentionMs: number } {
    const { config, metadata } = this.#context;
    const clusterWide = new Map([...this.#source.brokerConfigs(''), ...metadata.image.brokerConfigs('')]);
    const defaults = brokerConfigWith(config, clusterWide, new Map());
    const configs = lastingConfigs(topic);
    const inherited = topicConfigOf(defaults, configs);
    const isInDoubt = (name: 'cleanup.policy' | 'retention.bytes' | 'retention.ms'): boolean =>
      !configs.has(name) && isDisputedDefault(metadata.image, `log.${name}`);
    const policy = retention?.get('cleanup.policy') ?? 'delete';
    if (
      isInDoubt('cleanup.policy') ||
      inherited.get('cleanup.policy').some((each) => !policy.split(',').includes(each))
    )
      configs.set('cleanup.policy', policy);
    for (const name of ['retention.ms', 'retention.bytes'] as const) {
      const former = retention?.get(name);
      if (former === undefined) continue;
      if (isInDoubt(name) || inherited.get(name) < (former === '-1' ? NO_LIMIT : Number(former)))
        configs.set(name, former);
    }
    // The settings in the request do not apply to the topics of a queue, because the queue determines the
    // retention of its dead letters and events.
    if (this.#source.queueOwning(topic.name) === undefined)
      for (const [name, value] of Object.entries(this.#request.configs)) configs.set(name, value);
    const problems = checkTopicOverrides(configs);
    if (problems.length > 0) throw new TidemarkError('INVALID_CONFIG', describeProblems(problems));
    const applied = topicConfigOf(defaults, configs);
    const isTiered = !this.#copied.has(topic.id);
    if (!isTiered && applied.get(REMOTE_STORAGE_CONFIG))
      throw new TidemarkError(
        'INVALID_CONFIG',
        `A restore cannot switch on tiered storage for ${topic.name}. Use "tidemark topic alter" afterwards.`,
      );
    if (
      isTiered &&
      (!applied.get(REMOTE_STORAGE_CONFIG) || applied.get('cleanup.policy').includes('compact'))
    )
      throw new TidemarkError(
        'INVALID_CONFIG',
        `A restore cannot switch off tiered storage or compact ${topic.name}. Leave out that setting.`,
      );
    return { configs, retentionMs: applied.get('retention.ms') };
  }

  #partitionCut({ id }: TopicImage, partition: number): Cut {
    return this.#cuts.get(partitionName(id, partition)) ?? EMPTY_CUT;
  }

  #topicPlacement({
    id,
    name,
    partitions,
  }: TopicImage): Pick<RestoredTopic, 'hasNewId' | 'replicationFactor' | 'topicId'> {
    const replicationFactor =
      this.#request.replicationFactor || Math.min(originalReplicas(partitions[0]!).length, this.hosts);
    const owner = this.#source.queueOwning(name);
    const jobs = owner?.role === 'job-events' ? this.#source.topicByName(owner.queue.name) : undefined;
    const hasNewId =
      jobs !== undefined && this.#source.remoteTopic(jobs.id) === undefined && !this.#copied.has(jobs.id);
    return { topicId: id, replicationFactor, hasNewId };
  }

  #reportNames({ name }: TopicImage): Pick<BackedUpTopicReport, 'queue' | 'topic'> {
    return { topic: name, queue: this.#source.queueOwning(name)?.queue.name ?? '' };
  }
}

export const lastingConfigs = ({ configs }: TopicImage): Map<string, string> =>
  new Map([...configs].filter(([name]) => !isTransient(name)));

const emptyAt = ({ highWatermark }: Cut): PartitionPlan =>
  highWatermark === 0 ? {} : { restored: { minEndOffset: highWatermark, tails: [], internalBatches: [] } };

const offsetCount = ({ startOffset, highWatermark }: Cut): number => Math.max(0, highWatermark - startOffset);

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
