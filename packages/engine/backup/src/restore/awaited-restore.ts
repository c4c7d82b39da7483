// Recognizes a cluster that has lost its disks: it is empty, and the bucket has backups with its ID. Kafka clients give up for good when such a
// cluster rejects their login or their topic, so it must not serve them. Contract: the first restored topic ends the wait.

import { fixedBackoff, retryUntilDone, settledWithin } from '@tidemark/async';
import { checkEmpty, clusterFolderOf, HISTORY_FOLDER_PREFIX } from '@tidemark/controller';
import { ObjectStoreError } from '@tidemark/core';
import { listFolderNames } from '@tidemark/tiering';
import type { BackupContext } from '../backup-context.ts';

/** A store that is down must not keep a new cluster from starting. */
const MAX_WAIT_MS = 2_000;
const RETRY_BACKOFF_MS = 1_000;

export class AwaitedRestore {
  readonly #context: BackupContext;
  #cause: string | undefined;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Undefined unless the cluster waits for its restore. */
  get cause(): string | undefined {
    if (this.#cause !== undefined && !this.#isEmpty) this.#cause = undefined;
    return this.#cause;
  }

  /** Call this once, before clients are served. If the store is slow or down, the search continues in the background while the cluster is empty. */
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
