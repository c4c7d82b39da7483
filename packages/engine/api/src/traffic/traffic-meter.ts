// Measures how much clients produce and fetch on this broker, by partition and by client. Replication traffic
// is excluded, as in Kafka's BytesInPerSec and BytesOutPerSec. The cost is a few map lookups for each
// partition in a request, regardless of the number of records.

import type { Clock } from '@tidemark/core';
import { batchBaseOffset } from '@tidemark/record';
import type { AppendObserver, FetchOutcome } from '@tidemark/replica';
import type { Caller } from '../access/caller.ts';
import { TrafficTable } from './traffic-table.ts';
import type { TrafficRates } from './traffic-window.ts';

/** Maximum number of entries. Each one takes about 500 bytes. */
const MAX_PARTITIONS = 10_000;
const MAX_CLIENTS = 1000;

export interface PartitionTraffic extends TrafficRates {
  readonly topic: string;
  readonly partition: number;
}

export interface ClientTraffic extends TrafficRates {
  readonly principal: string;
  readonly clientId: string;
}

/** Total traffic of all clients since the broker started. */
export type TrafficTotals = Readonly<Record<'bytesIn' | 'bytesOut' | 'recordsIn' | 'recordsOut', number>>;

type Fetched = Pick<FetchOutcome, 'parts' | 'sizeBytes' | 'nextOffset'> & {
  readonly topic?: string | undefined;
  readonly partition: number;
};

/** Counts the traffic of one client. */
export interface CallerTraffic extends AppendObserver {
  fetched(outcomes: readonly Fetched[]): void;
  /** Counts records that a member of a share group has acquired. */
  delivered(topic: string, partition: number, bytes: number, records: number): void;
}

export class TrafficMeter {
  readonly #clock: Clock;
  readonly #sinceMs: number;
  readonly #partitions: TrafficTable<number>;
  readonly #clients: TrafficTable<string>;
  readonly #totals = { bytesIn: 0, bytesOut: 0, recordsIn: 0, recordsOut: 0 };

  constructor(clock: Clock, { partitions = MAX_PARTITIONS, clients = MAX_CLIENTS } = {}) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
    this.#partitions = new TrafficTable(partitions);
    this.#clients = new TrafficTable(clients);
  }

  /** Returns the traffic counters of one client. Call this once for each stream or unary call. */
  of({ principal, clientId, connection }: Caller): CallerTraffic {
    // The client's window is looked up every time, because its entry may have been removed in the meantime.
    const addOut = (
      topic: string,
      partition: number,
      bytes: number,
      records: number,
      nowMs: number,
    ): void => {
      this.#partitions.window(topic, partition, nowMs)?.addOut(bytes, records, nowMs);
      this.#clients.window(principal, clientId, nowMs)?.addOut(bytes, records, nowMs);
      this.#totals.bytesOut += bytes;
      this.#totals.recordsOut += records;
      connection?.addRead(topic, bytes);
    };
    return {
      appended: (topic, partition, bytes, records) => {
        const nowMs = this.#clock.monotonicMs();
        this.#partitions.window(topic, partition, nowMs)?.addIn(bytes, records, nowMs);
        this.#clients.window(principal, clientId, nowMs)?.addIn(bytes, records, nowMs);
        this.#totals.bytesIn += bytes;
        this.#totals.recordsIn += records;
        connection?.addWritten(topic, bytes);
      },
      delivered: (topic, partition, bytes, records) =>
        addOut(topic, partition, bytes, records, this.#clock.monotonicMs()),
      fetched: (outcomes) => {
        const nowMs = this.#clock.monotonicMs();
        for (const outcome of outcomes) {
          const { topic, partition, sizeBytes } = outcome;
          if (sizeBytes === 0 || topic === undefined) continue;
          addOut(topic, partition, sizeBytes, recordsOf(outcome), nowMs);
        }
      },
    };
  }

  get totals(): TrafficTotals {
    return { ...this.#totals };
  }

  /** Partitions with traffic in the last minute, in no particular order. */
  partitions(): readonly PartitionTraffic[] {
    return this.#rates(this.#partitions, (topic, partition) => ({ topic, partition }));
  }

  /** Clients with traffic in the last minute, in no particular order. */
  clients(): readonly ClientTraffic[] {
    return this.#rates(this.#clients, (principal, clientId) => ({ principal, clientId }));
  }

  #rates<Minor extends string | number, Named extends object>(
    table: TrafficTable<Minor>,
    named: (major: string, minor: Minor) => Named,
  ): readonly (Named & TrafficRates)[] {
    const nowMs = this.#clock.monotonicMs();
    const found: (Named & TrafficRates)[] = [];
    for (const { major, minor, window } of table.entries()) {
      if (window.bytes(nowMs) === 0) continue;
      found.push({ ...named(major, minor), ...window.rates(this.#sinceMs, nowMs) });
    }
    return found;
  }
}

/**
 * Computes the number of records from the offsets, without decoding the batches. Compacted topics may contain
 * fewer records.
 */
function recordsOf({ parts: [first], nextOffset }: Fetched): number {
  return first === undefined || first.length < 8 ? 0 : Math.max(0, nextOffset - batchBaseOffset(first));
}
