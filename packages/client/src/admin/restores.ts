// Restores tiered topics from the object store. A broker reads the bucket, so the client needs no credentials for it.
import { randomUUID } from 'node:crypto';
import { TidemarkError } from '@tidemark/core';
import { adminService, clusterService, errorFromDetail } from '@tidemark/grpc';
import type { AnyBroker } from './any-broker.ts';

/** The topics of one cluster in the bucket. */
export interface StoredTopics {
  /** The folder of the cluster. */
  readonly sourceCluster: string;
  /** Sorted. Some stores still list a topic whose objects are all deleted. */
  readonly topics: readonly string[];
}

/** How a topic is restored. */
export interface RestoreOptions {
  /** The cluster that stored the topic, as `listStored` returns it. */
  readonly sourceCluster: string;
  /** The name in this cluster. Default: the same as in the bucket. */
  readonly as?: string | undefined;
  /** The last folder of the prefix `CLUSTER/TOPIC/GENERATION/`. Default: the latest. */
  readonly generation?: string | undefined;
  /** Default: that of the source, but at most the number of active hosts. */
  readonly replicationFactor?: number | undefined;
  /** Override the settings of the source. */
  readonly configs?: Readonly<Record<string, string>> | undefined;
  /** Lets this cluster delete the objects of the source, which must never run again. Also for a topic that is already restored. */
  readonly takeOver?: boolean | undefined;
  /** Restores the topic although manifests or objects are missing. */
  readonly allowIncomplete?: boolean | undefined;
  /** Instead of a restore: if the bucket is newer than the metadata of the existing topic, the topic moves its uploads to a new prefix, and keeps reading the old one. */
  readonly detach?: boolean | undefined;
  /** A take-over that can lose records throws POLICY_VIOLATION. The message names them, and has the ID with which to accept that. */
  readonly acceptedLosses?: readonly string[] | undefined;
  /** First writes manifests below the prefix of the source, for its last segments that have none. Only for a source that is stopped. */
  readonly finishUploads?: boolean | undefined;
  /** Restores the topic of a queue although its finished jobs can run again. */
  readonly allowRepeatedJobs?: boolean | undefined;
  /** Reports the outcome without changing anything. */
  readonly validateOnly?: boolean | undefined;
}

/** How far a restored partition reaches. */
export interface RestoredPartition {
  /** The index of the partition. */
  readonly partition: number;
  /** The first offset. */
  readonly startOffset: number;
  /** The offset of the next new record. */
  readonly endOffset: number;
  /** The size of the partition's records in the object store. */
  readonly sizeBytes: number;
  /** The latest timestamp of a record, or -1. */
  readonly maxTimestampMs: number;
  /** When the source wrote the manifest, or -1. */
  readonly writtenMs: number;
  /** Committed but not uploaded at that time. Later records are missing, too. */
  readonly notUploadedOffsets: number;
  /** The number of offsets in missing or damaged objects. */
  readonly unreadableOffsets: number;
  /** Already older than `retention.ms`. */
  readonly expiredOffsets: number;
  /** Names the last missing or damaged object. Empty if there is none. */
  readonly damage: string;
}

/** The outcome of a restore. */
export interface RestoredTopic {
  /** Nothing was changed for `already-restored`, `exists` (another topic has the name) and `incomplete` (see `allowIncomplete`). */
  readonly result: 'already-restored' | 'detached' | 'exists' | 'incomplete' | 'restored' | 'taken-over';
  /** The prefix of the source topic in the bucket. */
  readonly prefix: string;
  /** Whether the topic has taken over the objects of the source. */
  readonly ownsObjects: boolean;
  /** Messages for the operator, each with its next step. */
  readonly warnings: readonly string[];
  /** Stored topics that share transactions with this one, and are not restored yet. Without them, these transactions are incomplete. */
  readonly awaitedTopics: readonly string[];
  /** Only for `restored` and `incomplete`. */
  readonly partitions: readonly RestoredPartition[];
}

/** The doubtful objects of one partition below one prefix. */
export interface DoubtfulFolder {
  /** Changes when other records or markers become doubtful. */
  readonly id: string;
  /** `CLUSTER/TOPIC/GENERATION/` */
  readonly prefix: string;
  /** The index of the partition. */
  readonly partition: number;
  /** `conflict`: the bucket shows another history of the partition. `no-topic`: no topic of this cluster uses the prefix. */
  readonly reason: 'conflict' | 'no-topic';
  /** The number of doubtful objects, including markers. */
  readonly objectCount: number;
  /** The total size of the doubtful objects. */
  readonly sizeBytes: number;
  /** The offsets of the records in the doubtful objects, each range without its `endOffset`. The last of eight ranges can include gaps. */
  readonly offsets: readonly { readonly baseOffset: number; readonly endOffset: number }[];
  /** Why they cannot be deleted. Empty if they can. */
  readonly keepReason: string;
  /** Whether this call has deleted them. */
  readonly isDeleted: boolean;
}

/** The objects of one topic name that the cluster keeps because another history may need them. */
export interface DoubtfulObjects {
  /** At most 1,000. */
  readonly folders: readonly DoubtfulFolder[];
  /** Further folders are listed after these have been deleted. */
  readonly isTruncated: boolean;
}

export class TopicRestores {
  readonly #any: AnyBroker;
  readonly #maxWaitMs: number;

  constructor(any: AnyBroker, requestTimeoutMs: number) {
    this.#any = any;
    this.#maxWaitMs = Math.ceil(requestTimeoutMs / 2);
  }

  async list(clusterId: string): Promise<StoredTopics> {
    const brokerId = await this.#chooseBroker();
    const topics: string[] = [];
    let [sourceCluster, token] = [clusterId, ''];
    do {
      const page = await this.#any.readFromBroker(brokerId, adminService.ListStoredTopics, {
        sourceCluster,
        token,
      });
      if (page.error !== null) throw errorFromDetail(page.error)!;
      topics.push(...page.storedTopics);
      ({ sourceCluster, token } = page);
    } while (token !== '');
    return { sourceCluster, topics: topics.sort() };
  }

  async restore(storedTopic: string, options: RestoreOptions): Promise<RestoredTopic> {
    const brokerId = await this.#chooseBroker();
    const request = {
      requestId: randomUUID(),
      maxWaitMs: this.#maxWaitMs,
      sourceCluster: options.sourceCluster,
      storedTopic,
      topic: options.as ?? storedTopic,
      generation: options.generation ?? '',
      replicationFactor: options.replicationFactor ?? 0,
      configs: options.configs ?? {},
      takeOver: options.takeOver ?? false,
      allowIncomplete: options.allowIncomplete ?? false,
      acceptedLosses: [...(options.acceptedLosses ?? [])],
      finishUploads: options.finishUploads ?? false,
      allowRepeatedJobs: options.allowRepeatedJobs ?? false,
      detach: options.detach ?? false,
      validateOnly: options.validateOnly ?? false,
    };
    for (;;) {
      const { error, result, ...report } = await this.#any.readFromBroker(
        brokerId,
        adminService.RestoreTopic,
        request,
      );
      if (error !== null) throw errorFromDetail(error)!;
      if (result !== 'running') return { result: result as RestoredTopic['result'], ...report };
    }
  }

  async deleteDoubtful(storedTopic: string, ids: readonly string[]): Promise<DoubtfulObjects> {
    const brokerId = await this.#chooseBroker();
    const request = { requestId: randomUUID(), maxWaitMs: this.#maxWaitMs, storedTopic, deleteIds: [...ids] };
    for (;;) {
      const { error, isRunning, folders, isTruncated } = await this.#any.readFromBroker(
        brokerId,
        adminService.ResolveDoubtfulObjects,
        request,
      );
      if (error !== null) throw errorFromDetail(error)!;
      if (!isRunning) return { folders: folders as readonly DoubtfulFolder[], isTruncated };
    }
  }

  async #chooseBroker(): Promise<number> {
    const { brokers } = await this.#any.read(clusterService.GetMetadata, {});
    const broker = brokers.find(({ fenced }) => !fenced);
    if (broker === undefined)
      throw new TidemarkError('BROKER_NOT_AVAILABLE', 'the cluster has no active broker');
    return broker.id;
  }
}
