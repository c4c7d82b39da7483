// One restore of one topic. Contract: it only reads the bucket, and changes the cluster with at most one command, at its end.

import {
  checkNotOwned,
  EMPTY_REMOTE_LOG,
  type ControllerCommand,
  type MetadataImage,
  type RemoteTopic,
  type RestoreSource,
} from '@tidemark/controller';
import { isFailure, TidemarkError, type Clock, type Failure } from '@tidemark/core';
import type { MetadataNode } from '@tidemark/quorum';
import { findRival, listMarkers } from '../commit-markers.ts';
import { generationId, isClusterFolder } from '../format/object-keys.ts';
import { listFolderNames, listPartitions } from '../store-listing.ts';
import type { BucketScanner, Generation } from './bucket-scanner.ts';
import { chooseGeneration } from './generation-choice.ts';
import { describeIncompleteTransactions, type PartnerTopic } from './incomplete-transactions.ts';
import { inspectPartition, type InspectedPartition } from './partition-inspection.ts';
import type { RestoreReport, RestoreRequest } from './restore-types.ts';
import { restoredSettings } from './restored-settings.ts';

export interface RestoreContext {
  readonly clock: Clock;
  readonly scanner: BucketScanner;
  readonly metadata: Pick<MetadataNode, 'image' | 'readBarrier' | 'submit'>;
}

const CONTROLLER_TIMEOUT_MS = 30_000;
/** For all partitions together, because they share one metadata batch. Each keeps its latest ones. */
const MAX_EPOCHS = 65_536;

export class TopicRestore {
  readonly #context: RestoreContext;
  readonly #request: RestoreRequest;
  readonly #warnings: string[] = [];
  readonly #awaitedTopics: string[] = [];

  constructor(context: RestoreContext, request: RestoreRequest) {
    this.#context = context;
    this.#request = request;
  }

  /** Rejects with ObjectStoreError or TidemarkError. */
  async run(): Promise<RestoreReport> {
    const { topic, detach, takeOver, validateOnly } = this.#request;
    const image = await this.#currentImage();
    const existing = image.topicByName(topic);
    const remote = existing && image.remoteTopic(existing.id);
    if (detach) return this.#detach(remote);
    if (existing === undefined) return this.#create(await this.#findGeneration());
    if (remote?.source === undefined || !this.#isRequested(remote.source.prefixes[0]!))
      return this.#report('exists', '', false);
    const prefix = remote.source.prefixes[0]!;
    const ownsObjects = remote.adoptedPrefixes.length > 0;
    if (ownsObjects || !takeOver) return this.#report('already-restored', prefix, ownsObjects);
    await this.#checkAbandoned(remote.source);
    await this.#submit({ type: 'takeOverSource', topicId: remote.topicId, validateOnly });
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
      const message =
        checkNotOwned(metadata.image, prefixes)?.message ??
        `The bucket has no valid manifest below ${sourceCluster}/${storedTopic}/${generation}. List its topics with "tidemark restore --dry-run".`;
      throw new TidemarkError('RESOURCE_NOT_FOUND', message);
    }
    const chosen = orThrow(chooseGeneration(found));
    for (const { prefix } of found.filter((each) => !chosen.topic.prefixes.includes(each.prefix)))
      this.#warnings.push(
        `The bucket also has an earlier topic with this name. To restore it, use --generation=${generationId(prefix)} and --as.`,
      );
    return chosen;
  }

  async #create({ prefix, topic, partitionCount, fingerprint }: Generation): Promise<RestoreReport> {
    const { clock, scanner, metadata } = this.#context;
    const { topic: name, takeOver, allowIncomplete, validateOnly } = this.#request;
    const { configs, replicationFactor, retentionMs, warnings } = orThrow(
      restoredSettings(metadata.image, topic, this.#request),
    );
    this.#warnings.push(...warnings);
    const inspected = await scanner.mapPartitions(
      Array.from({ length: partitionCount }, (_, partition) => partition),
      (partition) => inspectPartition(scanner.store, prefix, partition, clock.wallMs() - retentionMs),
    );
    const reports = inspected.map(({ report }) => report);
    if (!allowIncomplete && reports.some(({ damage }) => damage !== ''))
      return { ...this.#report('incomplete', prefix, false), partitions: reports };
    await this.#checkTransactions(inspected);
    this.#checkExpired(
      reports.reduce((sum, { expiredOffsets }) => sum + expiredOffsets, 0),
      retentionMs,
    );
    const source = { prefixes: topic.prefixes, borrowedPrefixes: topic.borrowedPrefixes, fingerprint };
    if (takeOver) await this.#checkAbandoned(source);
    const partitions = inspected.map(({ leaderEpoch, state }) => ({
      leaderEpoch,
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
    this.#warnings.push(...describeIncompleteTransactions(partitions, partners));
  }

  /** The generation that this cluster has restored under that name, or else the latest. */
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

  #checkExpired(count: number, retentionMs: number): void {
    if (count === 0) return;
    const { configs, takeOver, validateOnly } = this.#request;
    const cause = `${count} offsets are older than retention.ms=${retentionMs} and expire at once.`;
    if (!takeOver) {
      const remedy = validateOnly
        ? 'add'
        : 'delete the topic before any take-over, and restore it again with';
      this.#warnings.push(`${cause} To keep them, ${remedy} "-c retention.ms=-1".`);
    } else if ('retention.ms' in configs) this.#warnings.push(cause);
    else {
      const message = `${cause} A take-over would delete them permanently. Keep them with "-c retention.ms=-1", or accept that with "-c retention.ms=${retentionMs}".`;
      throw new TidemarkError('POLICY_VIOLATION', message);
    }
  }

  /** Two owners would delete each other's objects. An idle owner leaves no trace in the bucket, so this is no proof. */
  async #checkAbandoned({ prefixes, borrowedPrefixes, fingerprint }: RestoreSource): Promise<void> {
    const { scanner } = this.#context;
    const prefix = prefixes[0]!;
    const namesakes: string[] = [];
    for (const cluster of (await listFolderNames(scanner.store, '')).filter(isClusterFolder))
      namesakes.push(...(await scanner.prefixes(cluster, this.#request.storedTopic)));
    const generations = await scanner.generations(namesakes);
    const owner = generations.find(({ topic }) => topic.prefixes.includes(prefix, 1));
    if (owner !== undefined) {
      const message = `${owner.prefix} has already taken over ${prefix}. Restore the topic from cluster ${owner.topic.clusterId} instead.`;
      throw new TidemarkError('POLICY_VIOLATION', message);
    }
    if (generations.find((each) => each.prefix === prefix)?.fingerprint !== fingerprint) {
      const message = `The source has changed ${prefix} since the restore began, and may still be running. Stop it permanently, delete the restored topic if it exists, and restore it again.`;
      throw new TidemarkError('POLICY_VIOLATION', message);
    }
    if (borrowedPrefixes.length > 0)
      this.#warnings.push(
        `The source did not own ${borrowedPrefixes.join(', ')}, so this cluster reads the objects there but never deletes them.`,
      );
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
    // After the listings, so that the commits of this cluster do not look like those of another one.
    const image = await this.#currentImage();
    const isContested = listings.some(
      ({ markers, partition }) =>
        markers.conflictKey !== undefined ||
        findRival(markers, [image.remoteLog(topicId, partition) ?? EMPTY_REMOTE_LOG]) !== undefined,
    );
    if (!isContested) return this.#report('exists', '', false);
    if (!this.#request.validateOnly) {
      const fingerprint = (await scanner.generations([prefix]))[0]?.fingerprint ?? 0;
      await this.#submit({ type: 'detachRemoteTopic', topicId, prefix, fingerprint });
    }
    return this.#report('detached', prefix, false);
  }

  async #submit(command: ControllerCommand): Promise<void> {
    orThrow(await this.#context.metadata.submit(command, CONTROLLER_TIMEOUT_MS));
    // The change is committed, even if the metadata of this broker is late.
    await this.#context.metadata.readBarrier(CONTROLLER_TIMEOUT_MS);
  }

  async #currentImage(): Promise<MetadataImage> {
    orThrow(await this.#context.metadata.readBarrier(CONTROLLER_TIMEOUT_MS));
    return this.#context.metadata.image;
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

function orThrow<T>(result: T | Failure): T {
  if (isFailure(result)) throw TidemarkError.from(result);
  return result;
}
