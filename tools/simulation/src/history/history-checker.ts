// History checker: receives the events of clients while they run, and at the end the content of every
// partition and replica. It reports all anomalies. Each producer must send unique, increasing values to a
// partition. Memory use is about 40 bytes per record, plus eight for each consumer that reads it. It does not
// depend on time. Offsets must be dense, so it does not support compacted topics or transactions.
import { Anomalies, type HistoryReport, type LostRecords } from './anomaly.ts';
import { NumberList } from './number-list.ts';

const INVOKED = 0;
const OK = 1;
const FAILED = 2;
const UNKNOWN = 3;

export interface HistoryRules {
  /** With acks=1 lost writes are counted but do not fail the run. Default: all. */
  readonly acks?: 'all' | 1;
  /** A run with fewer acknowledged records fails, because it proves nothing. Default: 1. */
  readonly minAcknowledged?: number;
}

/** Anomalies that acks=1 permits when a leader fails. Lost records may also remain unread. */
const PERMITTED: ReadonlySet<string> = new Set(['lost-write']);

/** The sends of one producer to one partition, in the order in which they started. */
class Sends {
  readonly values = new NumberList();
  readonly states = new NumberList();
  readonly offsets = new NumberList();
  readonly found = new NumberList();
  readonly polled = new NumberList();
  /** The number of faults that had ended when the record was acknowledged. */
  readonly healed = new NumberList();
}

class PartitionHistory {
  readonly sends = new Map<number, Sends>();
  readonly final = new NumberList();
  readonly polls = new Map<string, NumberList>();
  readonly positions = new Map<string, number>();
  readonly highWatermarks = new Map<string, number>();
  readonly digests = new Map<number, string>();

  find(value: number): { sends: Sends; index: number; producer: number } | undefined {
    for (const [producer, sends] of this.sends) {
      const index = sends.values.indexOf(value);
      if (index >= 0) return { sends, index, producer };
    }
    return undefined;
  }
}

export class HistoryChecker {
  readonly #rules: Required<HistoryRules>;
  readonly #partitions = new Map<string, PartitionHistory>();
  readonly #anomalies = new Anomalies();
  readonly #faults: string[] = [];
  #healed = 0;

  constructor(rules: HistoryRules = {}) {
    this.#rules = { acks: 'all', minAcknowledged: 1, ...rules };
  }

  invoke(producer: number, tp: string, value: number): void {
    const partition = this.#partition(tp);
    let sends = partition.sends.get(producer);
    if (sends === undefined) partition.sends.set(producer, (sends = new Sends()));
    if (sends.values.length > 0 && sends.values.at(sends.values.length - 1) >= value) {
      throw new Error(`the values of producer ${producer} to ${tp} must increase: ${value}`);
    }
    sends.values.push(value);
    sends.states.push(INVOKED);
  }

  /** `offset` is -1 for a duplicate whose original offset the leader no longer knows. */
  ok(producer: number, tp: string, value: number, offset: number): void {
    const { sends, index } = this.#settle(producer, tp, value, OK);
    sends.offsets.set(index, offset);
    sends.healed.set(index, this.#healed);
  }

  /** The record was definitely not written. */
  fail(producer: number, tp: string, value: number): void {
    this.#settle(producer, tp, value, FAILED);
  }

  /** The outcome is unknown. */
  info(producer: number, tp: string, value: number): void {
    this.#settle(producer, tp, value, UNKNOWN);
  }

  /**
   * A record delivered to an assigned consumer that started at offset 0. Omit `highWatermark` to skip its
   * check.
   */
  poll(consumer: string, tp: string, offset: number, value: number, highWatermark?: number): void {
    const partition = this.#partition(tp);
    const expected = partition.positions.get(consumer) ?? 0;
    const where = `${consumer} at ${tp}@${offset}`;
    if (offset < expected) this.#anomalies.add('nonmonotonic-poll', `${where}, expected ${expected}`);
    if (offset > expected) this.#anomalies.add('poll-skip', `${where}, expected ${expected}`);
    partition.positions.set(consumer, offset + 1);
    if (highWatermark !== undefined) this.#watermark(partition, consumer, where, highWatermark);
    let polls = partition.polls.get(consumer);
    if (polls === undefined) partition.polls.set(consumer, (polls = new NumberList()));
    const before = polls.at(offset);
    if (!Number.isNaN(before) && before !== value) {
      this.#anomalies.add('inconsistent-offsets', `${where} was ${before} and then ${value}`);
    }
    polls.set(offset, value);
    const known = partition.find(value);
    if (known === undefined) this.#anomalies.add('phantom', `${where} got ${value}, which was never sent`);
    else known.sends.polled.set(known.index, 1);
  }

  /** The final content of the partition, in order from offset 0. */
  finalRead(tp: string, offset: number, value: number): void {
    const partition = this.#partition(tp);
    const expected = partition.final.length;
    if (offset !== expected) this.#anomalies.add('offset-gap', `${tp}@${offset}, expected ${expected}`);
    partition.final.set(offset, value);
  }

  /** A digest of the replica's content below the lowest high watermark. */
  replica(tp: string, node: number, digest: string): void {
    this.#partition(tp).digests.set(node, digest);
  }

  /** Only one fault at a time, because losses are reported by fault. */
  faultBegan(name: string): void {
    this.#faults.push(name);
  }

  faultHealed(): void {
    this.#healed = this.#faults.length;
  }

  noProgressDuringFault(what: string): void {
    this.#anomalies.add('no-progress-during-fault', what);
  }

  noProgressAfterHeal(what: string): void {
    this.#anomalies.add('no-progress-after-heal', what);
  }

  noFullIsr(what: string): void {
    this.#anomalies.add('no-full-isr', what);
  }

  report(): HistoryReport {
    let acknowledged = 0;
    let failed = 0;
    let unknown = 0;
    const losses = new Map<string, LostRecords>();
    for (const [tp, partition] of this.#partitions) {
      this.#checkFinal(tp, partition);
      this.#checkPolls(tp, partition);
      for (const sends of partition.sends.values()) {
        for (let index = 0; index < sends.values.length; index++) {
          const state = sends.states.at(index);
          if (state === FAILED) failed++;
          else if (state !== OK) unknown++;
          else {
            acknowledged++;
            if (this.#checkAcknowledged(tp, partition, sends, index)) this.#lost(losses, tp, sends, index);
          }
        }
      }
      if (new Set(partition.digests.values()).size > 1) {
        const reported = [...partition.digests].map(([node, digest]) => `${node}: ${digest}`).join(', ');
        this.#anomalies.add('replica-mismatch', `${tp}: ${reported}`);
      }
    }
    if (acknowledged < this.#rules.minAcknowledged) {
      this.#anomalies.add('too-little-traffic', `${acknowledged} acknowledged`);
    }
    const { counts, examples } = this.#anomalies;
    const tolerated = (name: string): boolean => this.#rules.acks === 1 && PERMITTED.has(name);
    const passed = [...counts.keys()].every(tolerated);
    return { passed, acknowledged, failed, unknown, losses: [...losses.values()], counts, examples };
  }

  #watermark(partition: PartitionHistory, consumer: string, where: string, highWatermark: number): void {
    const before = partition.highWatermarks.get(consumer) ?? 0;
    if (highWatermark < before) {
      this.#anomalies.add('hw-regressed', `${where}: ${highWatermark} after ${before}`);
    }
    partition.highWatermarks.set(consumer, highWatermark);
  }

  #checkFinal(tp: string, partition: PartitionHistory): void {
    const last = new Map<number, number>();
    for (let offset = 0; offset < partition.final.length; offset++) {
      const value = partition.final.at(offset);
      if (Number.isNaN(value)) continue;
      const known = partition.find(value);
      const where = `${tp}@${offset} holds ${value}`;
      if (known === undefined) {
        this.#anomalies.add('phantom', `${where}, which was never sent`);
        continue;
      }
      const { sends, index, producer } = known;
      const before = sends.found.at(index);
      if (!Number.isNaN(before)) {
        this.#anomalies.add('duplicate', `${where} as offset ${before} does`);
        continue;
      }
      sends.found.set(index, offset);
      if (sends.states.at(index) === FAILED) this.#anomalies.add('failed-write-read', where);
      if (index < (last.get(producer) ?? -1)) this.#anomalies.add('reordered', where);
      last.set(producer, Math.max(index, last.get(producer) ?? -1));
    }
  }

  #checkPolls(tp: string, partition: PartitionHistory): void {
    for (const [consumer, polls] of partition.polls) {
      for (let offset = 0; offset < polls.length; offset++) {
        const value = polls.at(offset);
        const held = partition.final.at(offset);
        if (Number.isNaN(value) || value === held) continue;
        const reported = Number.isNaN(held) ? 'nothing' : `${held}`;
        this.#anomalies.add(
          'precommitted-read',
          `${consumer} got ${value} at ${tp}@${offset}, but the log has ${reported}`,
        );
      }
    }
  }

  /** Returns whether the record is lost. */
  #checkAcknowledged(tp: string, partition: PartitionHistory, sends: Sends, index: number): boolean {
    const offset = sends.offsets.at(index);
    const found = sends.found.at(index);
    const what = `${sends.values.at(index)}, acknowledged at ${tp}@${offset}`;
    const isLost = Number.isNaN(found);
    if (isLost) this.#anomalies.add('lost-write', what);
    else if (offset >= 0 && partition.final.at(offset) !== sends.values.at(index)) {
      this.#anomalies.add('inconsistent-offsets', `${what}, is at ${found}`);
    }
    const isUnseen = partition.polls.size > 0 && Number.isNaN(sends.polled.at(index));
    if (isUnseen && !(isLost && this.#rules.acks === 1)) this.#anomalies.add('unseen', what);
    return isLost;
  }

  #lost(losses: Map<string, LostRecords>, tp: string, sends: Sends, index: number): void {
    const healed = sends.healed.at(index);
    const name = this.#faults[healed];
    const fault = name === undefined ? '' : `${name} #${healed + 1}`;
    const offset = sends.offsets.at(index);
    const key = `${tp} ${fault}`;
    const known = losses.get(key) ?? { tp, fault, count: 0, firstOffset: offset, lastOffset: offset };
    losses.set(key, {
      ...known,
      count: known.count + 1,
      firstOffset: Math.min(known.firstOffset, offset),
      lastOffset: Math.max(known.lastOffset, offset),
    });
  }

  #settle(producer: number, tp: string, value: number, state: number): { sends: Sends; index: number } {
    const sends = this.#partition(tp).sends.get(producer);
    const index = sends?.values.indexOf(value) ?? -1;
    if (sends === undefined || index < 0) throw new Error(`never sent: ${value} to ${tp}`);
    sends.states.set(index, state);
    return { sends, index };
  }

  #partition(tp: string): PartitionHistory {
    let partition = this.#partitions.get(tp);
    if (partition === undefined) this.#partitions.set(tp, (partition = new PartitionHistory()));
    return partition;
  }
}
