// The operator's commands on the bucket, on one broker: restores, and the review of doubtful objects.

import { clusterFolderOf, HISTORY_FOLDER_PREFIX, historyOf } from '@tidemark/controller';
import {
  failure,
  isFailure,
  isInternalTopic,
  isTopicName,
  type Clock,
  type Failure,
  type ObjectStore,
  type Prng,
} from '@tidemark/core';
import { isClusterFolder } from '../format/object-keys.ts';
import { folderNames, listFolderNames } from '../store-listing.ts';
import { BucketScanner } from './bucket-scanner.ts';
import { resolveDoubtfulObjects } from './doubtful-objects.ts';
import { RepeatedRequests } from './repeated-requests.ts';
import { toFailure, type RestoreContext } from './restore-context.ts';
import type { DoubtfulReport, DoubtfulRequest, RestoreReport, RestoreRequest } from './restore-types.ts';
import { TopicRestore, type IsAfterBackup } from './topic-restore.ts';

export interface StoredTopicPage {
  readonly sourceCluster: string;
  readonly storedTopics: string[];
  /** Empty on the last page. */
  readonly token: string;
}

/** What the restore of a single topic needs from the backups of whole clusters. */
export interface TopicBackups {
  readonly isAfterBackup: IsAfterBackup;
  /** Restores a topic that was not tiered. Undefined if no backup has it, or its name is taken. */
  restoreTopic(request: RestoreRequest): Promise<RestoreReport | undefined>;
}

export class RestoreManager {
  readonly context: RestoreContext;
  readonly #restores: RepeatedRequests<RestoreReport>;
  readonly #reviews: RepeatedRequests<DoubtfulReport>;

  constructor(clock: Clock, prng: Prng, store: ObjectStore, metadata: RestoreContext['metadata']) {
    this.context = { clock, prng, metadata, scanner: new BucketScanner(store) };
    this.#restores = new RepeatedRequests(clock, 'restores');
    this.#reviews = new RepeatedRequests(clock, 'searches for doubtful objects');
  }

  /**
   * Lists one page of the topics that `cluster` has stored in the bucket. `cluster` may be empty if there is
   * only one possible source. Some stores still list a topic whose objects are all deleted.
   */
  listTopics(cluster: string, token: string): Promise<StoredTopicPage | Failure> {
    return this.#listTopics(cluster, token).catch(toFailure);
  }

  /**
   * Starts the restore with this ID, unless it is known. Resolves with undefined if it is still running after
   * `waitMs`.
   */
  async restore(
    id: string,
    request: RestoreRequest,
    waitMs: number,
    backups?: TopicBackups,
  ): Promise<RestoreReport | Failure | undefined> {
    return (
      this.#validate(request) ??
      this.#restores.run(id, waitMs, () => this.#restore(request, backups).catch(toFailure))
    );
  }

  /**
   * Lists the doubtful objects of a topic, and deletes those with the given IDs. It is repeated like
   * `restore`.
   */
  async resolveDoubtfulObjects(
    id: string,
    request: DoubtfulRequest,
    waitMs: number,
  ): Promise<DoubtfulReport | Failure | undefined> {
    if (!isTopicName(request.storedTopic)) return failure('INVALID_TOPIC_EXCEPTION');
    return this.#reviews.run(id, waitMs, () =>
      resolveDoubtfulObjects(this.context, request).catch(toFailure),
    );
  }

  async #restore(
    request: RestoreRequest,
    backups: TopicBackups | undefined,
  ): Promise<RestoreReport | Failure> {
    const isAfterBackup: IsAfterBackup = async (generation) => backups?.isAfterBackup(generation) ?? false;
    const tiered = await new TopicRestore(this.context, request, isAfterBackup).run().catch(toFailure);
    const mayBeCopied = isFailure(tiered)
      ? tiered.error === 'RESOURCE_NOT_FOUND'
      : tiered.result === 'exists';
    if (!mayBeCopied || request.detach) return tiered;
    return (await backups?.restoreTopic(request)) ?? tiered;
  }

  #validate({ sourceCluster, storedTopic, topic }: RestoreRequest): Failure | undefined {
    if (!isTopicName(storedTopic) || !isTopicName(topic) || isInternalTopic(topic))
      return failure('INVALID_TOPIC_EXCEPTION');
    if (isClusterFolder(sourceCluster)) return undefined;
    return failure('INVALID_REQUEST', 'The source cluster must be one that ListStoredTopics has returned.');
  }

  async #listTopics(cluster: string, token: string): Promise<StoredTopicPage | Failure> {
    const { store } = this.context.scanner;
    const all = (await listFolderNames(store, '')).filter(isClusterFolder);
    if (all.length === 0)
      return failure(
        'RESOURCE_NOT_FOUND',
        'The bucket has no topics and no backups. Check that remote.log.storage.url is the same as in the source cluster.',
      );
    const sources =
      cluster === ''
        ? await this.#possibleSources(all)
        : all.filter((each) => each === clusterFolderOf(cluster));
    if (sources.length !== 1)
      return failure(
        'INVALID_REQUEST',
        `The bucket has topics or backups of these clusters: ${all.join(', ')}. Select one with --from-cluster.`,
      );
    const folder = `${sources[0]}/`;
    const page = await store.list(folder, token || undefined);
    return {
      sourceCluster: sources[0]!,
      storedTopics: folderNames(folder, page).filter(isTopicName),
      token: page.next ?? '',
    };
  }

  /**
   * Returns the cluster folders that a restore could read from. This cluster's own folder is left out, so
   * that its uploads do not make the source of a second restore ambiguous. The folder does count if it is the
   * only one, or if an earlier cluster with the same ID has written to it.
   */
  async #possibleSources(clusters: readonly string[]): Promise<readonly string[]> {
    const {
      scanner,
      metadata: { image },
    } = this.context;
    const own = clusterFolderOf(image.clusterId);
    if (clusters.length === 1) return clusters;
    const hasPredecessor = (await listFolderNames(scanner.store, `${own}/`)).some((name) => {
      if (name.startsWith(HISTORY_FOLDER_PREFIX))
        return !image.backups().some(({ prefix }) => historyOf(prefix) === `${own}/${name}/`);
      const topic = image.topicByName(name);
      const remote = topic && image.remoteTopic(topic.id);
      if (remote !== undefined) return remote.source?.prefixes[0]!.startsWith(`${own}/`) === true;
      return !image.retiredPrefixes().some((prefix) => prefix.startsWith(`${own}/${name}/`));
    });
    return clusters.filter((each) => each !== own || hasPredecessor);
  }
}
