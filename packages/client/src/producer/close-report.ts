// What `Producer.close` could not deliver.
import { partitionName } from '@tidemark/core';
import type { TidemarkError } from '@tidemark/core';

/** Records that were not delivered before the producer closed. */
export interface CloseReport {
  readonly unsentRecords: number;
  /**
   * Only partitions with undelivered records. Partition -1 stands for records whose partition was not chosen
   * yet.
   */
  readonly partitions: readonly UnsentCount[];
  /** The first delivery error, if known. */
  readonly firstError: TidemarkError | undefined;
}

interface UnsentCount {
  readonly topic: string;
  readonly partition: number;
  readonly records: number;
}

export class UnsentRecords {
  readonly #counts = new Map<string, UnsentCount>();

  add(topic: string, partition: number, records: number): void {
    const name = partitionName(topic, partition);
    const before = this.#counts.get(name)?.records ?? 0;
    this.#counts.set(name, { topic, partition, records: before + records });
  }

  /** Builds the report. `error` becomes its `firstError` if any records are unsent. */
  report(error: TidemarkError): CloseReport {
    const partitions = [...this.#counts.values()];
    const unsentRecords = partitions.reduce((sum, { records }) => sum + records, 0);
    return { unsentRecords, partitions, firstError: unsentRecords > 0 ? error : undefined };
  }
}
