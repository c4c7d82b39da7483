// Detects a cluster that has lost its disks and is waiting to be restored: the cluster is empty, but the
// bucket contains backups with its ID. The cluster must not serve Kafka clients in this state, because they
// give up permanently when their login or topic is rejected. The wait ends when the first topic is restored.

import { fixedBackoff, retryUntilDone, settledWithin } from '@tidemark/async';
import { checkEmpty, clusterFolderOf, HISTORY_FOLDER_PREFIX } from '@tidemark/controller';
import { ObjectStoreError } from '@tidemark/core';
import { listFolderNames } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';

/**
 * How long startup waits for the search for backups. The limit lets a new cluster start while the object
 * store is down.
 */
const MAX_WAIT_MS = 2_000;
const RETRY_BACKOFF_MS = 1_000;

export class AwaitedRestore {
  readonly #context: BackupContext;
  #cause: string | undefined;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /**
   * A message that tells the operator to restore the cluster, or undefined if the cluster is not waiting for
   * a restore.
   */
  get cause(): string | undefined {
    if (this.#cause !== undefined && !this.#isEmpty) this.#cause = undefined;
    return this.#cause;
  }

  /**
   * Searches the bucket for backups with this cluster's ID. Call this method once, before serving clients. If
   * the store is slow or down, the search continues in the background for as long as the cluster is empty.
   */
  async detect(clusterId: string): Promise<void> {
    const { clock, onFatal } = this.#context;
    await settledWithin(clock, [this.#look(clusterId).catch(onFatal)], MAX_WAIT_MS);
  }

  async #look(clusterId: string): Promise<void> {
    const { onError, scanner, sleeper } = this.#context;
    let hasFailed = false;
    await retryUntilDone(sleeper, fixedBackoff(RETRY_BACKOFF_MS), async () => {
      if (!this.#isEmpty) return true;
      try {
        const names = await listFolderNames(scanner.store, `${clusterFolderOf(clusterId)}/`);
        if (names.some((name) => name.startsWith(HISTORY_FOLDER_PREFIX)))
          this.#cause = `cluster ${clusterId} has no topics, but the bucket has a backup of it. Run "tidemark restore". To start without the backup, use empty disks and another cluster.id`;
        return true;
      } catch (cause) {
        if (!(cause instanceof ObjectStoreError)) throw cause;
        if (!hasFailed && !sleeper.isClosed) onError(cause, 'looking for a backup of this cluster');
        hasFailed = true;
        return false;
      }
    });
  }

  get #isEmpty(): boolean {
    const { image } = this.#context.metadata;
    return image.backups().length === 0 && checkEmpty(image) === undefined;
  }
}
