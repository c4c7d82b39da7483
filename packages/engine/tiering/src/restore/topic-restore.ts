// One restore of one topic. Contract: it changes the cluster with at most one command, after all checks, and
// deletes no records.

import {
  checkNotOwned,
  EMPTY_REMOTE_LOG,
  ownedPrefixesOf,
  type ControllerCommand,
  type MetadataImage,
  type RemoteTopic,
  type RestoredPartition,
  type RestoreSource,
} from '@tidemark/controller';
import { confirmedTime, ObjectStoreError, TidemarkError, type TopicId } from '@tidemark/core';
import { conflictKey, findRival, listMarkers } from '../commit-markers.ts';
import { generationId } from '../format/object-keys.ts';
import { manifestProblem } from '../read/stored-manifests.ts';
import { deleteObjects, listPartitions } from '../store-listing.ts';
import type { Generation } from './bucket-scanner.ts';
import { chooseGeneration } from './generation-choice.ts';
import { describeIncompleteTransactions, type PartnerTopic } from './incomplete-transactions.ts';
import { inspectPartition, type InspectedPartition } from './partition-inspection.ts';
import { CONTROLLER_TIMEOUT_MS, currentImage, orThrow, type RestoreContext } from './restore-context.ts';
import type { RestoreReport, RestoreRequest } from './restore-types.ts';
import { checkRepeatedJobs, restoredSettings, retentionOf } from './restored-settings.ts';
import { checkTakeOver } from './take-over-check.ts';
import { finishUploads } from './unfinished-uploads.ts';
import {
  findUnusedRecords,
  unusedOffsetsText,
  type RestoredLogs,
  type UnusedRecords,
} from './unused-records.ts';

/**
 * Maximum number of leader epoch entries for all partitions together, because they are written in one
 * metadata batch. Each partition keeps its latest epochs.
 */
const MAX_EPOCHS = 65_536;

/** Whether the source has created this topic after the backup from which this cluster was restored. */
export type IsAfterBackup = (generation: Generation) => Promise<boolean>;

export class TopicRestore {
  readonly #context: RestoreContext;
  readonly #request: RestoreRequest;
  readonly #isAfterBackup: IsAfterBackup;
  readonly #warnings: string[] = [];
  readonly #awaitedTopics: string[] = [];

  constructor(context: RestoreContext, request: RestoreRequest, isAfterBackup: IsAfterBackup) {
    this.#isAfterBackup = isAfterBackup;
    this.#context = context;
    this.#request = request;
  }

  /** Rejects with ObjectStoreError or TidemarkError. */
  async run(): Promise<RestoreReport> {
    const { topic, storedTopic, detach, takeOver } = this.#request;
    const image = await currentImage(this.#context);
    const existing = image.topicByName(topic);
    const remote = existing && image.remoteTopic(existing.id);
    if (detach) return this.#detach(remote);
    if (existing === undefined) {
      const generation = await this.#findGeneration();
      // Transactions after the backup are rolled back only if the topic keeps its name. A copy with another
      // name is meant for the operator, who wants to see all records.
      const isRepeated = topic === storedTopic && (await this.#isAfterBackup(generation));
      return this.#create(await this.#finishUploads(generation), isRepeated);
    }
    if (remote?.source === undefined || !this.#isRequested(remote.source.prefixes[0]!))
      return this.#report('exists', '', false);
    const prefix = remote.source.prefixes[0]!;
    const ownsObjects = remote.adoptedPrefixes.length > 0;
    if (!ownsObjects && !takeOver) await this.#warnOfNewer(image, remote.topicId, remote.source.prefixes);
    if (ownsObjects || !takeOver) return this.#report('already-restored', prefix, ownsObjects);
    await this.#takeOver(image, remote.topicId, remote.source);
    return this.#report('taken-over', prefix, true);
  }

  #isRequested(prefix: string): boolean {
    const { sourceCluster, storedTopic, generation } = this.#request;
    return (
      prefix.startsWith(`${sourceCluster}/${storedTopic}/`) &&
      (generation === '' || generation === generationId(prefix))
    );
  }

  async #findGeneration(): Promise<Generation> {
    const { scanner, metadata } = this.#context;
    const { sourceCluster, storedTopic, generation } = this.#request;
    const prefixes = (await scanner.prefixes(sourceCluster, storedTopic)).filter((each) =>
      this.#isRequested(each),
    );
    const found = await scanner.generations(
      prefixes.filter((each) => checkNotOwned(metadata.image, [each]) === undefined),
    );
    if (found.length === 0) {
      await this.#assertReadable(prefixes);
      const message =
        checkNotOwned(metadata.image, prefixes)?.message ??
        `The bucket has no valid manifest below ${sourceCluster}/${storedTopic}/${generation}, and no backup has the topic. List the stored topics with "tidemark restore --topics-only --dry-run".`;
      throw new TidemarkError('RESOURCE_NOT_FOUND', message);
    }
    const chosen = orThrow(chooseGeneration(found));
    for (const { prefix } of found.filter((each) => !chosen.topic.prefixes.includes(each.prefix)))
      this.#warnings.push(
        `The bucket also has an earlier topic with this name. To restore it, use --generation=${generationId(prefix)} and --as.`,
      );
    return chosen;
  }

  /**
   * Rejects if a prefix has a manifest that exists but cannot be read. Otherwise the topic would look like a
   * deleted topic, which the restore command skips.
   */
  async #assertReadable(prefixes: readonly string[]): Promise<void> {
    const { scanner } = this.#context;
    for (const prefix of prefixes) {
      const [newest] = (await scanner.mapManifests(prefix, (listed) => listed.slice(0, 1))).flat();
      const problem = newest && (await manifestProblem(scanner.store, newest));
      if (problem === undefined) continue;
      const message = `${problem}. Restore the topic with the version that wrote it, or put back an intact manifest.`;
      throw new TidemarkError('KAFKA_STORAGE_ERROR', message);
    }
  }

  async #finishUploads(generation: Generation): Promise<Generation> {
    if (!this.#request.finishUploads || this.#request.validateOnly) return generation;
    const { scanner, prng } = this.#context;
    const { prefix } = generation;
    await scanner.mapPartitions(await listPartitions(scanner.store, prefix), (partition) =>
      finishUploads(scanner, prng, generation, partition),
    );
    return (await scanner.generations([prefix]))[0] ?? generation;
  }

  /**
   * Checks a stored generation and creates the topic from it. `isRepeated` means that the cluster was
   * restored from a backup older than the topic, and repeats the work since then. The topic's transactions
   * are then rolled back.
   */
  async #create(
    { prefix, topic, partitionCount, fingerprint }: Generation,
    isRepeated: boolean,
  ): Promise<RestoreReport> {
    const { clock, scanner, metadata } = this.#context;
    const { topic: name, takeOver, allowIncomplete, validateOnly } = this.#request;
    const { configs, replicationFactor, queues, warnings } = orThrow(
      restoredSettings(metadata.image, topic, this.#request),
    );
    this.#warnings.push(...warnings);
    const { retentionMs } = retentionOf(configs);
    const inspected = await scanner.mapPartitions(
      Array.from({ length: partitionCount }, (_, partition) => partition),
      (partition) => inspectPartition(scanner.store, prefix, partition, clock.wallMs() - retentionMs),
    );
    const reports = inspected.map(({ report }) => report);
    if (!allowIncomplete && reports.some(({ damage }) => damage !== ''))
      return { ...this.#report('incomplete', prefix, false), partitions: reports };
    if (!isRepeated) await this.#checkTransactions(inspected);
    else if (inspected.some(({ transactions }) => (transactions?.latestMs ?? -1) >= 0))
      this.#warnings.push(
        `${name} is newer than the backup, so its transactions are rolled back. To see their records, restore it with --as NAME before a take-over.`,
      );
    orThrow(checkRepeatedJobs(this.#request, queues, reports));
    const source = { prefixes: topic.prefixes, borrowedPrefixes: topic.borrowedPrefixes, fingerprint };
    const unused = await this.#findUnused(source, configs, (partition) => inspected[partition]?.state).catch(
      (cause: unknown) => {
        // A running source may have replaced the manifest in the meantime. That must not fail a restore
        // without a take-over, such as a recovery drill, which needs the result only for warnings.
        if (takeOver || !(cause instanceof TidemarkError)) throw cause;
        return [];
      },
    );
    if (takeOver)
      this.#warnings.push(...(await checkTakeOver(this.#context, this.#request, source, unused, true)));
    else this.#warnOfUnused(unused);
    const partitions = inspected.map(({ leaderEpoch, state, scheduledEndOffset = 0 }) => ({
      leaderEpoch,
      restored: isRepeated ? onlyTail(state.endOffset, scheduledEndOffset) : undefined,
      state: { ...state, epochs: state.epochs.slice(-Math.ceil(MAX_EPOCHS / partitionCount)) },
    }));
    await this.#submit({
      type: 'restoreTopic',
      name,
      replicationFactor,
      configs,
      source,
      partitions,
      takeOver,
      validateOnly,
    });
    if (takeOver) await this.#removeConflicts(source);
    return { ...this.#report('restored', prefix, takeOver), partitions: reports };
  }

  async #checkTransactions(inspected: readonly InspectedPartition[]): Promise<void> {
    const partitions = inspected.map(({ transactions, report: { partition, unreadableOffsets } }) => ({
      partition,
      transactions,
      hasUnreadableRecords: unreadableOffsets > 0,
    }));
    const own = partitions.flatMap(({ partition, transactions }) =>
      transactions === undefined ? [] : [[partition, transactions] as const],
    );
    const partners = new Map<string, PartnerTopic>([[this.#request.storedTopic, new Map(own)]]);
    for (const [, { shared }] of own)
      for (const { topic } of shared)
        if (!partners.has(topic)) partners.set(topic, await this.#findPartner(topic));
    const growing = this.#request.finishUploads ? this.#awaitedTopics : [];
    this.#warnings.push(...describeIncompleteTransactions(partitions, partners, growing));
  }

  /**
   * Looks up a topic that shares transactions with the restored topic. Uses the generation that this cluster
   * has already restored under `name`, or else the latest generation in the bucket.
   */
  async #findPartner(name: string): Promise<PartnerTopic> {
    const { scanner, metadata } = this.#context;
    const found = await scanner.generations(await scanner.prefixes(this.#request.sourceCluster, name));
    if (found.length === 0) return 'absent';
    const id = metadata.image.topicByName(name)?.id;
    const source = id && metadata.image.remoteTopic(id)?.source;
    const restored = found.find(({ prefix }) => prefix === source?.prefixes[0]);
    if (restored !== undefined)
      return restored.fingerprint === source?.fingerprint ? restored.transactionEnds : 'changed';
    this.#awaitedTopics.push(name);
    return found[0]!.transactionEnds;
  }

  #findUnused(
    { prefixes }: Pick<RestoreSource, 'prefixes'>,
    configs: ReadonlyMap<string, string>,
    stateOf: RestoredLogs['stateOf'],
  ): Promise<readonly UnusedRecords[]> {
    const { clock, scanner } = this.#context;
    const { retentionMs, retentionBytes } = retentionOf(configs);
    return findUnusedRecords(scanner, {
      prefixes,
      stateOf,
      retentionBytes,
      expiryMs: confirmedTime(clock) - retentionMs,
    });
  }

  /**
   * Warns about stored records that the restored topic will not contain. Without a take-over, they stay in
   * the bucket.
   */
  #warnOfUnused(unused: readonly UnusedRecords[]): void {
    const [unlisted, expired] = [unusedOffsetsText(unused, 'unlisted'), unusedOffsetsText(unused, 'expired')];
    const remedy = this.#request.validateOnly ? 'add' : 'restore the topic again with --as NAME and';
    if (unlisted !== '')
      this.#warnings.push(
        `No manifest lists these offsets, so they are not restored: ${unlisted}. To get those that continue a partition, stop the source, and ${remedy} --finish-uploads.`,
      );
    if (expired !== '')
      this.#warnings.push(
        `These offsets are skipped, or expire at once: ${expired}. They stay in the bucket. To keep expired ones, ${remedy} "-c retention.ms=-1 -c retention.bytes=-1".`,
      );
  }

  /** Names the records below `prefixes` that an existing topic lacks. */
  async #warnOfNewer(image: MetadataImage, topicId: TopicId, prefixes: readonly string[]): Promise<void> {
    const { configs, name } = image.topicById(topicId)!;
    const stateOf = (partition: number) => image.remoteLog(topicId, partition);
    const found = await this.#findUnused({ prefixes }, configs, stateOf).then(
      (unused) => unusedOffsetsText(unused, 'unlisted'),
      (cause: unknown) => {
        // The records cannot be compared, because a cluster with newer metadata has deleted the manifest that
        // this topic refers to.
        if (cause instanceof TidemarkError) return 'see the report of that command';
        throw cause;
      },
    );
    if (found !== '')
      this.#warnings.push(
        `${prefixes[0]} has records that ${name} may lack. Restore them beside it with --as NAME. Their offsets: ${found}.`,
      );
  }

  async #takeOver(image: MetadataImage, topicId: TopicId, source: RestoreSource): Promise<void> {
    const { validateOnly } = this.#request;
    // Validate with the controller first, so that the operator is not asked to accept a loss for a take-over
    // that another topic blocks anyway.
    await this.#submit({ type: 'takeOverSource', topicId, validateOnly: true });
    const unused = await this.#findUnused(source, image.topicById(topicId)!.configs, (partition) =>
      this.#context.metadata.image.remoteLog(topicId, partition),
    );
    this.#warnings.push(...(await checkTakeOver(this.#context, this.#request, source, unused, false)));
    await this.#submit({ type: 'takeOverSource', topicId, validateOnly });
    await this.#removeConflicts(source);
  }

  /**
   * Deletes the conflict markers of the source, because the operator has resolved the conflicts with the
   * take-over. A competing cluster that is still running writes its marker again.
   */
  async #removeConflicts({ prefixes }: RestoreSource): Promise<void> {
    if (this.#request.validateOnly) return;
    const { store } = this.#context.scanner;
    try {
      for (const prefix of prefixes)
        await deleteObjects(
          store,
          (await listPartitions(store, prefix)).map((partition) => conflictKey(prefix, partition)),
        );
    } catch (cause) {
      if (!(cause instanceof ObjectStoreError)) throw cause;
      this.#warnings.push(
        `The conflict markers of the source could not be removed: ${cause.message}. Run "tidemark objects list-doubtful ${this.#request.topic}".`,
      );
    }
  }

  async #detach(remote: RemoteTopic | undefined): Promise<RestoreReport> {
    if (remote === undefined)
      throw new TidemarkError(
        'RESOURCE_NOT_FOUND',
        `This cluster has no tiered topic ${this.#request.topic}.`,
      );
    const { topicId, prefix } = remote;
    const { scanner } = this.#context;
    const listings = await scanner.mapPartitions(
      await listPartitions(scanner.store, prefix),
      async (partition) => ({
        markers: await listMarkers(scanner.store, prefix, partition),
        partition,
      }),
    );
    // Get the metadata after the listings, so that recent commits of this cluster are not mistaken for
    // commits of another cluster.
    const image = await currentImage(this.#context);
    const isContested = listings.some(
      ({ markers, partition }) =>
        markers.conflictKey !== undefined ||
        findRival(markers, [image.remoteLog(topicId, partition) ?? EMPTY_REMOTE_LOG]) !== undefined,
    );
    if (!isContested) return this.#report('exists', '', false);
    await this.#warnOfNewer(image, topicId, ownedPrefixesOf(remote));
    if (!this.#request.validateOnly) {
      const fingerprint = (await scanner.generations([prefix]))[0]?.fingerprint ?? 0;
      await this.#submit({ type: 'detachRemoteTopic', topicId, prefix, fingerprint });
    }
    return this.#report('detached', prefix, false);
  }

  async #submit(command: ControllerCommand): Promise<void> {
    orThrow(await this.#context.metadata.submit(command, CONTROLLER_TIMEOUT_MS));
    // Wait for this broker's metadata to show the change. A timeout is ignored, because the change is already
    // committed.
    await this.#context.metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
  }

  #report(result: RestoreReport['result'], prefix: string, ownsObjects: boolean): RestoreReport {
    return {
      result,
      prefix,
      ownsObjects,
      warnings: this.#warnings,
      awaitedTopics: this.#awaitedTopics,
      partitions: [],
    };
  }
}

/**
 * Describes a partition that was empty at the moment of the backup, so that all its records belong to the
 * tail after the backup.
 */
const onlyTail = (endOffset: number, scheduledEndOffset: number): RestoredPartition => ({
  minEndOffset: 0,
  tails: [{ fromOffset: 0, cutOffset: 0, endOffset, undecided: [], isProgress: false, scheduledEndOffset }],
  internalBatches: [],
});
