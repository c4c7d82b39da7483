// Reports replicas of this broker that are not open or are damaged to the controller, so that other brokers
// take over and operators see the cause. Contract: reports once a second while another broker could take over
// a replica. Otherwise reports when the list changes, and every 10 s for a new active controller. Sends an
// empty list when all replicas are healthy again.

import type {
  DamagedReplica,
  MetadataImage,
  OfflineReplica,
  ReportedOfflineReplicas,
  ReportOfflineReplicasCommand,
} from '@tidemark/controller';
import { isFailure, type BrokerEpoch, type BrokerId, type Failure } from '@tidemark/core';
import { NO_MEMORY, type LogOpenFailure } from './hosted-partitions.ts';
import type { Partition } from './partition.ts';

export interface OfflineReplicasOptions {
  readonly self: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly image: () => MetadataImage;
  readonly offline: () => Iterable<LogOpenFailure>;
  readonly open: () => Iterable<Partition>;
  readonly requestTimeoutMs: number;
  readonly submit: (
    command: ReportOfflineReplicasCommand,
    timeoutMs: number,
  ) => Promise<ReportedOfflineReplicas | Failure>;
  /** Logs an unexpected exception from `submit`, which indicates a bug. */
  readonly onError: (cause: unknown, doing: string) => void;
}

export const REPORT_OFFLINE_MS = 1_000;
const REPEAT_AFTER_CALLS = 10;
/**
 * Maximum number of replicas per report. Replicas that another broker could take over from come first. Once
 * reported, they lose that priority, which makes room for the next ones.
 */
const MAX_IN_ONE = 2_000;
const MAX_CAUSE_CHARACTERS = 600;

export class OfflineReplicas {
  readonly #options: OfflineReplicasOptions;
  #isRequesting = false;
  /** The last report that the controller acknowledged. */
  #reported = '';
  #callsSinceReported = 0;

  constructor(options: OfflineReplicasOptions) {
    this.#options = options;
  }

  /** Called every `REPORT_OFFLINE_MS`. A failed report is sent again on the next call. */
  report(): void {
    const { self, brokerEpoch, submit, requestTimeoutMs, onError } = this.#options;
    this.#callsSinceReported += 1;
    if (this.#isRequesting) return;
    const { partitions, isDue } = this.#offline();
    const damaged = this.#damaged();
    const isRepairDue = damaged.some(({ source }) => source !== null);
    const text = [...partitions, ...damaged]
      .map(({ topicId, partition, cause }) => `${topicId}-${partition} ${cause}`)
      .join();
    const isRepeated = text !== '' && this.#callsSinceReported >= REPEAT_AFTER_CALLS;
    if (!isDue && !isRepairDue && !isRepeated && text === this.#reported) return;
    this.#isRequesting = true;
    const type = 'reportOfflineReplicas';
    const command = { type, brokerId: self, brokerEpoch, partitions } as const;
    submit(damaged.length === 0 ? command : { ...command, damaged }, requestTimeoutMs)
      .then((response) => {
        if (isFailure(response)) return;
        this.#reported = text;
        this.#callsSinceReported = 0;
      })
      .catch((cause: unknown) => onError(cause, 'reporting replicas that are not open'))
      .finally(() => {
        this.#isRequesting = false;
      });
  }

  #damaged(): readonly DamagedReplica[] {
    const damaged: DamagedReplica[] = [];
    for (const { topicId, index, repair } of this.#options.open()) {
      const cause = repair.status?.slice(0, MAX_CAUSE_CHARACTERS);
      if (cause === undefined) continue;
      const replica = { topicId, partition: index, cause, source: repair.source ?? null };
      if (replica.source === null) damaged.push(replica);
      else damaged.unshift(replica);
    }
    return damaged.slice(0, MAX_IN_ONE);
  }

  /**
   * Lists the replicas that could not be opened. `isDue` is true if another broker could take over: at least
   * one of them is in the ISR or among the eligible leader replicas (ELR), and so is a replica on another
   * active broker.
   */
  #offline(): { readonly partitions: readonly OfflineReplica[]; readonly isDue: boolean } {
    const { self, image: imageOf, offline } = this.#options;
    const image = imageOf();
    // These can always leave, whereas eligible replicas may be offline, too.
    const withInSync: OfflineReplica[] = [];
    const due: OfflineReplica[] = [];
    const others: OfflineReplica[] = [];
    for (const { topicId, partition, failure } of offline()) {
      const { isr = [], elr = [] } = image.topicById(topicId)?.partitions[partition] ?? {};
      const holders = [...isr, ...elr];
      const isReplaceable = holders.includes(self) && holders.some((id) => id !== self && image.isActive(id));
      const list = !isReplaceable ? others : isr.length > 1 && isr.includes(self) ? withInSync : due;
      const cause = failure.message.slice(0, MAX_CAUSE_CHARACTERS);
      if (list.length < MAX_IN_ONE)
        list.push({ topicId, partition, cause, isUntouched: failure === NO_MEMORY });
    }
    return {
      partitions: [...withInSync, ...due, ...others].slice(0, MAX_IN_ONE),
      isDue: withInSync.length + due.length > 0,
    };
  }
}
