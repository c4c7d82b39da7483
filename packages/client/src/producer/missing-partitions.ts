// Fails the batches for partitions that no longer exist because their topic was recreated with fewer
// partitions. The client's metadata does not prove this, because a lagging broker may still describe the
// previous topic. Unless a linearizable read confirms that the partition is missing, the batches wait until
// delivery.timeout.ms.
import { TidemarkError } from '@tidemark/core';
import { adminService, clusterService, errorFromDetail } from '@tidemark/grpc';
import type { Wiring } from '../settings/client-settings.ts';
import type { PartitionQueue } from './partition-queue.ts';
import type { UndeliveredBatches } from './undelivered-batches.ts';

const CONFIRM_TIMEOUT_MS = 5_000;

export class MissingPartitions {
  readonly #wiring: Wiring;
  readonly #undelivered: UndeliveredBatches;
  readonly #waitMs: number;
  readonly #checking = new Set<PartitionQueue>();

  /** `waitMs` is how long to wait for a missing partition to appear before its batches are failed. */
  constructor(wiring: Wiring, undelivered: UndeliveredBatches, waitMs: number) {
    this.#wiring = wiring;
    this.#undelivered = undelivered;
    this.#waitMs = waitMs;
  }

  metadataChanged(queues: Iterable<PartitionQueue>): void {
    for (const queue of queues) {
      if (!this.#seemsMissing(queue) || this.#checking.has(queue)) continue;
      this.#checking.add(queue);
      void this.#wiring.metadata
        .waitForPartition(queue, this.#waitMs)
        .catch(() => this.#failIfMissing(queue))
        .finally(() => this.#checking.delete(queue));
    }
  }

  #seemsMissing({ topic, partition, isIdle }: PartitionQueue): boolean {
    return !isIdle && partition >= (this.#wiring.metadata.topic(topic)?.partitions.length ?? Infinity);
  }

  async #failIfMissing(queue: PartitionQueue): Promise<void> {
    const { clock, metadata } = this.#wiring;
    if (!this.#seemsMissing(queue)) return;
    const requestedMs = clock.monotonicMs();
    if ((await this.#isConfirmed(queue)) && this.#seemsMissing(queue))
      this.#undelivered.failPartition(queue, requestedMs, metadata.missingError(queue, this.#waitMs));
  }

  async #isConfirmed({ topic: name, partition }: PartitionQueue): Promise<boolean> {
    const { connections, metadata } = this.#wiring;
    const options = { timeoutMs: CONFIRM_TIMEOUT_MS };
    try {
      const broker = connections.channel(metadata.anyAddress());
      // This request serves only as a barrier. The broker catches up with the quorum before it describes
      // settings, so the metadata requested next is current.
      const { results } = await broker.unary(
        adminService.DescribeConfigs,
        { resources: [{ type: 'CONFIG_RESOURCE_TYPE_TOPIC', name }], keys: ['cleanup.policy'] },
        options,
      );
      if (errorFromDetail(results[0]!.error) !== undefined) return false;
      const {
        topics: [topic],
      } = await broker.unary(
        clusterService.GetMetadata,
        { topics: [{ name }], skipTopicCreation: true },
        options,
      );
      return errorFromDetail(topic!.error) === undefined && partition >= topic!.partitions.length;
    } catch (error) {
      // The next refresh of the metadata starts another attempt.
      if (error instanceof TidemarkError) return false;
      throw error;
    }
  }
}
