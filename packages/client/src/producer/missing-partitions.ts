// Fails the batches for partitions that a recreated topic lacks. The client's metadata is no proof of that, because a broker that lags describes the
// previous topic. Without a confirmation by a linearizable read, the batches wait until delivery.timeout.ms.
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

  /** A partition has `waitMs` to appear. */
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
      // The broker catches up with the quorum before it describes settings.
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
