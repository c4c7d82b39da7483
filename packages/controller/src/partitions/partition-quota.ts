// Enforces `max.partitions.per.request` and `max.cluster.partitions`. Counts all topics of a request together, so that many small topics
// have the same limit as a large one (see KIP-599).

import { failure, type Failure } from '@tidemark/core';
import type { CommandContext } from '../commands/command.ts';

export class PartitionQuota {
  readonly #perRequest: number;
  readonly #ofCluster: number;
  readonly #existing: number;
  #taken = 0;

  constructor({ image, config }: CommandContext) {
    this.#perRequest = config.get('max.partitions.per.request');
    this.#ofCluster = config.get('max.cluster.partitions');
    this.#existing = image.partitionCount;
  }

  /** Returns an error if `count` more partitions would exceed a limit. */
  checkLimit(count: number): Failure | undefined {
    const taken = this.#taken + count;
    if (taken > this.#perRequest) {
      return failure(
        'POLICY_VIOLATION',
        `The request would create ${taken} partitions, above the limit of ${this.#perRequest} (max.partitions.per.request).`,
      );
    }
    if (this.#existing + taken > this.#ofCluster) {
      return failure(
        'POLICY_VIOLATION',
        `The cluster has ${this.#existing} partitions and would have ${this.#existing + taken}, above the limit of ${this.#ofCluster} (max.cluster.partitions).`,
      );
    }
    return undefined;
  }

  /** Counts partitions that were accepted by `checkLimit`. */
  charge(count: number): void {
    this.#taken += count;
  }
}
