// Applies `cleanup.policy` to all replicas of this broker: one round of retention, or one of compaction.
// Neither removes what the retention floors keep.

import { isInternalTopic, type Offset } from '@tidemark/core';
import { isCompacted } from '@tidemark/log';
import { applyLocalRetention } from './local-retention.ts';
import type { Partition } from './partition.ts';
import type { ReplicaManagerOptions } from './replica-manager-options.ts';
import type { ReplicaThinning } from './replica-thinning.ts';
import type { RetentionFloors } from './retention-floors.ts';

interface Replicas {
  /** The replicas that are open now. They can change during a round. */
  readonly partitions: readonly Partition[];
  readonly floors: RetentionFloors;
  readonly thinning: ReplicaThinning;
}

type CleanupOptions = Pick<ReplicaManagerOptions, 'clock' | 'logManager' | 'onError'>;

export class ReplicaCleanup {
  readonly #options: CleanupOptions;
  readonly #replicas: Replicas;

  constructor(options: CleanupOptions, replicas: Replicas) {
    this.#options = options;
    this.#replicas = replicas;
  }

  async retain(): Promise<void> {
    this.#refreshFloors();
    const nowMs = this.#options.clock.wallMs();
    for (const partition of this.#replicas.partitions) {
      try {
        await applyLocalRetention(partition, this.#replicas.floors, nowMs);
      } catch (cause) {
        // Only this log failed. Retention must continue for the others, or the disk fills up.
        this.#options.onError(cause, `retention of ${partition.log.name}`);
      }
    }
    this.#replicas.thinning.start(this.#replicas.partitions);
  }

  /**
   * Cleans until no log is left to clean. Logs whose cleaning was stopped or failed wait for the next run.
   */
  async clean(): Promise<void> {
    const { clock, logManager } = this.#options;
    this.#refreshFloors();
    for (const partition of this.#replicas.partitions) {
      const updating = this.#replicas.floors.update(partition, 'compaction');
      if (updating !== undefined) await updating;
    }
    const removableEnds = (): Map<string, Offset> =>
      new Map(
        this.#replicas.partitions
          .filter(({ topic, localLog }) => isCompacted(localLog.config) && !isInternalTopic(topic))
          .map((each) => [each.log.name, this.#replicas.floors.removableEnd(each, 'compaction')]),
      );
    for (let type: string | undefined = 'cleaned'; type === 'cleaned';) {
      const known = removableEnds();
      // Logs that are not hosted here, i.e. the metadata log and partitions being removed, get offset 0 and
      // are not cleaned. So do the internal topics, which have their own cleaner.
      const report = await logManager.cleanNext(clock.wallMs(), (name) => known.get(name) ?? (0 as Offset));
      type = report?.type;
    }
    await this.#replicas.thinning.compact(this.#replicas.partitions);
  }

  /**
   * Asks the leaders of followed partitions for their retention floors. It does not wait for the responses,
   * so that an unavailable leader delays no other partition. The next run of retention or cleaning uses them.
   */
  #refreshFloors(): void {
    const { onError } = this.#options;
    this.#replicas.floors
      .refresh(this.#replicas.partitions)
      .catch((cause: unknown) => onError(cause, 'requesting retention floors'));
  }
}
