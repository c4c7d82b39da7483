// Names of the anomalies that a history of clients and replicas must not contain. They follow Jepsen's Kafka
// workload where possible. A report counts all anomalies and describes the first few of each kind.
export const anomalyNames = [
  'lost-write',
  'unseen',
  'inconsistent-offsets',
  'duplicate',
  'phantom',
  'failed-write-read',
  'reordered',
  'poll-skip',
  'nonmonotonic-poll',
  'precommitted-read',
  'hw-regressed',
  'replica-mismatch',
  'offset-gap',
  'too-little-traffic',
  'no-progress-during-fault',
  'no-progress-after-heal',
  'no-full-isr',
] as const;

export type AnomalyName = (typeof anomalyNames)[number];

/** Acknowledged records of a partition that are missing at the end. */
export interface LostRecords {
  readonly tp: string;
  /**
   * The fault during or before which they were acknowledged, such as `kill-leader #3`. Empty: after all
   * faults.
   */
  readonly fault: string;
  readonly count: number;
  /** The acknowledged offset. */
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface HistoryReport {
  readonly passed: boolean;
  readonly acknowledged: number;
  readonly failed: number;
  /** Sends with an unknown outcome. */
  readonly unknown: number;
  readonly losses: readonly LostRecords[];
  readonly counts: ReadonlyMap<AnomalyName, number>;
  /** The first few of each kind. */
  readonly examples: readonly string[];
}

const KEPT_OF_EACH = 5;

export class Anomalies {
  readonly counts = new Map<AnomalyName, number>();
  readonly examples: string[] = [];

  add(name: AnomalyName, what: string): void {
    const count = (this.counts.get(name) ?? 0) + 1;
    this.counts.set(name, count);
    if (count <= KEPT_OF_EACH) this.examples.push(`${name}: ${what}`);
  }
}
