// The restores on one broker. A topic with thousands of partitions takes longer than a request may, so a restore outlives its request, and
// the client repeats that until it gets the report. Nothing is stored: after a restart, the same request begins again.

import { withTimeout } from '@tidemark/async';
import { clusterFolderOf, metadataVersionTooLowMessage } from '@tidemark/controller';
import {
  failure,
  isFailure,
  isInternalTopic,
  isTopicName,
  ObjectStoreError,
  TidemarkError,
  type Clock,
  type Failure,
  type ObjectStore,
  type Prng,
} from '@tidemark/core';
import { isClusterFolder } from '../format/object-keys.ts';
import { folderNames, listFolderNames } from '../store-listing.ts';
import { BucketScanner } from './bucket-scanner.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestoreReport, RestoreRequest } from './restore-types.ts';
import { TopicRestore } from './topic-restore.ts';

export interface StoredTopicPage {
  readonly sourceCluster: string;
  readonly storedTopics: string[];
  /** Empty on the last page. */
  readonly token: string;
}

interface Restore {
  readonly outcome: Promise<RestoreReport | Failure>;
  isDone: boolean;
}

/** Including finished ones whose client has gone. */
const MAX_RESTORES = 32;

export class RestoreManager {
  readonly #context: RestoreContext;
  readonly #restores = new Map<string, Restore>();

  constructor(clock: Clock, prng: Prng, store: ObjectStore, metadata: RestoreContext['metadata']) {
    this.#context = { clock, prng, metadata, scanner: new BucketScanner(store) };
  }

  /** An empty `cluster` selects the only possible source. Some stores still list a topic whose objects are all deleted. */
  listTopics(cluster: string, token: string): Promise<StoredTopicPage | Failure> {
    return this.#listTopics(cluster, token).catch(toFailure);
  }

  /** Starts the restore with this ID, unless it is known. Resolves with undefined if it is still running after `waitMs`. */
  async restore(
    id: string,
    request: RestoreRequest,
    waitMs: number,
  ): Promise<RestoreReport | Failure | undefined> {
    const restore = this.#restores.get(id) ?? this.#validate(request) ?? this.#start(id, request);
    if (isFailure(restore)) return restore;
    const outcome = await withTimeout(
      this.#context.clock,
      waitMs,
      () => restore.outcome,
      () => undefined,
    );
    if (outcome !== undefined) this.#restores.delete(id);
    return outcome;
  }

  #validate({ sourceCluster, storedTopic, topic }: RestoreRequest): Failure | undefined {
    const { image } = this.#context.metadata;
    if (!image.allows('tieredStorage'))
      return failure(
        'UNSUPPORTED_VERSION',
        metadataVersionTooLowMessage('A restore', 'tieredStorage', image.metadataVersion),
      );
    if (!isTopicName(storedTopic) || !isTopicName(topic) || isInternalTopic(topic))
      return failure('INVALID_TOPIC_EXCEPTION');
    if (isClusterFolder(sourceCluster)) return undefined;
    return failure('INVALID_REQUEST', 'The source cluster must be one that ListStoredTopics has returned.');
  }

  #start(id: string, request: RestoreRequest): Restore | Failure {
    const restores = this.#restores;
    for (const [other, { isDone }] of restores)
      if (isDone && restores.size >= MAX_RESTORES) restores.delete(other);
    if (restores.size >= MAX_RESTORES)
      return failure(
        'THROTTLING_QUOTA_EXCEEDED',
        `This broker is running ${MAX_RESTORES} restores, which is the limit. Try again later.`,
      );
    const outcome = new TopicRestore(this.#context, request).run().catch(toFailure);
    const restore: Restore = { isDone: false, outcome: outcome.finally(() => (restore.isDone = true)) };
    restores.set(id, restore);
    return restore;
  }

  async #listTopics(cluster: string, token: string): Promise<StoredTopicPage | Failure> {
    const { store } = this.#context.scanner;
    const all = (await listFolderNames(store, '')).filter(isClusterFolder);
    if (all.length === 0)
      return failure(
        'RESOURCE_NOT_FOUND',
        'The bucket has no topics. Check that remote.log.storage.url is the same as in the source cluster.',
      );
    const sources =
      cluster === ''
        ? await this.#possibleSources(all)
        : all.filter((each) => each === clusterFolderOf(cluster));
    if (sources.length !== 1)
      return failure(
        'INVALID_REQUEST',
        `The bucket has topics of these clusters: ${all.join(', ')}. Select one with --from-cluster.`,
      );
    const folder = `${sources[0]}/`;
    const page = await store.list(folder, token || undefined);
    return {
      sourceCluster: sources[0]!,
      storedTopics: folderNames(folder, page).filter(isTopicName),
      token: page.next ?? '',
    };
  }

  /** The uploads of this cluster do not make a second run ambiguous. Its folder counts if a predecessor had the same ID. */
  async #possibleSources(clusters: readonly string[]): Promise<readonly string[]> {
    const {
      scanner,
      metadata: { image },
    } = this.#context;
    const own = clusterFolderOf(image.clusterId);
    if (clusters.length === 1) return clusters;
    const hasPredecessor = (await listFolderNames(scanner.store, `${own}/`)).some((name) => {
      const topic = image.topicByName(name);
      const remote = topic && image.remoteTopic(topic.id);
      if (remote !== undefined) return remote.source?.prefixes[0]!.startsWith(`${own}/`) === true;
      return !image.retiredPrefixes().some((prefix) => prefix.startsWith(`${own}/${name}/`));
    });
    return clusters.filter((each) => each !== own || hasPredecessor);
  }
}

function toFailure(cause: unknown): Failure {
  if (cause instanceof TidemarkError) return failure(cause.error, cause.detail);
  if (cause instanceof ObjectStoreError)
    return failure('KAFKA_STORAGE_ERROR', `The bucket cannot be read: ${cause.message}`);
  throw cause;
}
