// Restores a cluster or its tiered topics from the object store. A broker reads the bucket, so the client
// needs no credentials for it.
import { randomUUID } from 'node:crypto';
import { adminService, errorFromDetail } from '@tidemark/grpc';
import type { AnyBroker } from './any-broker.ts';
import type {
  ClusterRestoreOptions,
  DoubtfulFolder,
  DoubtfulObjects,
  RestoredCluster,
  RestoredTopic,
  RestoreOptions,
  StoredTopics,
} from './restore-types.ts';

export class Restores {
  readonly #any: AnyBroker;
  readonly #maxWaitMs: number;

  constructor(any: AnyBroker, requestTimeoutMs: number) {
    this.#any = any;
    this.#maxWaitMs = Math.ceil(requestTimeoutMs / 2);
  }

  async list(clusterId: string): Promise<StoredTopics> {
    const brokerId = await this.#any.firstActiveBroker();
    const topics: string[] = [];
    const backedUpTopics: string[] = [];
    let [sourceCluster, token] = [clusterId, ''];
    do {
      const page = await this.#any.readFromBroker(brokerId, adminService.ListStoredTopics, {
        sourceCluster,
        token,
      });
      if (page.error !== null) throw errorFromDetail(page.error)!;
      topics.push(...page.storedTopics);
      for (const name of page.backedUpTopics) backedUpTopics.push(name);
      ({ sourceCluster, token } = page);
    } while (token !== '');
    return { sourceCluster, topics: topics.sort(), backedUpTopics: backedUpTopics.sort() };
  }

  async restore(storedTopic: string, options: RestoreOptions): Promise<RestoredTopic> {
    const brokerId = await this.#any.firstActiveBroker();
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

  async restoreCluster(options: ClusterRestoreOptions): Promise<RestoredCluster> {
    const brokerId = await this.#any.firstActiveBroker();
    const request = {
      requestId: randomUUID(),
      maxWaitMs: this.#maxWaitMs,
      sourceCluster: options.sourceCluster,
      backup: options.backup ?? '',
      replicationFactor: options.replicationFactor ?? 0,
      configs: options.configs ?? {},
      allowIncomplete: options.allowIncomplete ?? false,
      finishUploads: options.finishUploads ?? false,
      validateOnly: options.validateOnly ?? false,
    };
    for (;;) {
      const { error, result, contents, ...report } = await this.#any.readFromBroker(
        brokerId,
        adminService.RestoreCluster,
        request,
      );
      if (error !== null) throw errorFromDetail(error)!;
      if (result !== 'running')
        return { result: result as RestoredCluster['result'], contents: contents ?? undefined, ...report };
    }
  }

  async deleteDoubtful(storedTopic: string, ids: readonly string[]): Promise<DoubtfulObjects> {
    const brokerId = await this.#any.firstActiveBroker();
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
}
