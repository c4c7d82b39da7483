// Tracks the records of a consumer across all its partitions, from the moment a record is sent until its
// offset is committed.
//
// Every delivery ID that the client acknowledges is answered in either an `acknowledged` or a `lost` message.

import {
  encodeDelivery,
  MAX_DELIVERED_RECORDS,
  MAX_RANGE_BYTES,
  rangesOf,
  RecordIdWriter,
  recordIn,
  type Delivery,
  type DeliveryRange,
  type RecordDelivery,
  type StoredPosition,
} from '@tidemark/api';
import { invariant, type Clock } from '@tidemark/core';
import type { ConsumerJoin } from './consumer-join.ts';
import { DeliveryResponses, type Outcome, type PendingResponse } from './delivery-responses.ts';
import { DeliveryLedger, type Removed } from './delivery-ledger.ts';
import { DeliveryRun } from './delivery-run.ts';
import { DeliveryWindow, type SentRecords } from './delivery-window.ts';
import { EarlierDeliveries, partitionIdKey, type EarlierDelivery } from './earlier-deliveries.ts';
import type { LogPosition, PartitionPosition, PartitionRef } from './reading-client.ts';
import type { RecordOutbox } from './record-outbox.ts';

/** The heap of a record in a run, of a run with a part of a `PendingResponse`, and of an earlier delivery. */
const RECORD_BYTES = 16;
const RUN_BYTES = 512;
const EARLIER_BYTES = 256;
/** The heap of a range in the ID of a `PendingResponse`, unless `RUN_BYTES` has paid for it. */
const RANGE_BYTES = 192;
/** A record of an earlier stream can be acknowledged under this many IDs. Further ones are lost. */
const MAX_EARLIER_IDS = 4;
/** A record may begin a run of its own. */
export const MAX_DELIVERY_BYTES = RECORD_BYTES + RUN_BYTES;

const nothingRemoved = (): Removed => ({ open: [], records: [], responses: [] });

export class OpenDeliveries {
  readonly window: DeliveryWindow;
  readonly earlier = new EarlierDeliveries();
  /** The number of ledgers, including the idle ones. */
  partitionCount = 0;
  readonly #clock: Clock;
  readonly #responses: DeliveryResponses;
  readonly #idWriter = new RecordIdWriter();
  /** By topic ID and partition. */
  readonly #ledgers = new Map<string, Map<number, DeliveryLedger>>();
  /** Includes all ledgers that are not idle, so that idle partitions cause no work. */
  readonly #active = new Set<DeliveryLedger>();
  /**
   * The keys of the partitions that a resumed consumer has kept from its earlier stream, or undefined until
   * its assignment is known.
   */
  #inherited: Set<string> | undefined;
  /** The runs of the message that is being built. */
  #sending: DeliveryRun[] = [];
  /** The ledger of the last of them, if the next record may extend it. */
  #extending: DeliveryLedger | undefined;

  constructor(clock: Clock, outbox: Pick<RecordOutbox, 'send'>, join: ConsumerJoin) {
    this.#clock = clock;
    this.#responses = new DeliveryResponses(outbox);
    this.window = new DeliveryWindow(join);
    this.#inherited = join.resumes ? undefined : new Set();
  }

  /** The ledgers that have deliveries, or an offset to commit. */
  get ledgers(): DeliveryLedger[] {
    for (const ledger of this.#active) if (ledger.isIdle) this.#active.delete(ledger);
    return [...this.#active];
  }

  /** The number of records in all ledgers, and an upper bound for the heap of all deliveries. */
  get totals(): { readonly count: number; readonly heapBytes: number } {
    let [count, runCount, partCount] = [0, 0, 0];
    for (const ledger of this.#active) {
      count += ledger.count;
      runCount += ledger.runs.length;
      partCount += ledger.partCount;
    }
    const ledgerBytes = count * RECORD_BYTES + Math.max(runCount, partCount) * RUN_BYTES;
    const rangeBytes = Math.max(0, this.#responses.pendingRangeCount - partCount) * RANGE_BYTES;
    return { count, heapBytes: ledgerBytes + rangeBytes + this.earlier.size * EARLIER_BYTES };
  }

  /** An upper bound for the ID of the message that is being built, without its next record. */
  get messageIdBytes(): number {
    return this.#sending.length * MAX_RANGE_BYTES;
  }

  ledger({ topicId, partition }: Omit<StoredPosition, 'offset'>): DeliveryLedger | undefined {
    return this.#ledgers.get(topicId)?.get(partition);
  }

  /** Notes the records of an earlier stream that the client is still working on. */
  addHeld(ids: readonly Delivery[]): void {
    for (const id of ids) {
      const response = 'ranges' in id ? this.#responses.open(id) : undefined;
      for (const range of rangesOf(id))
        for (let { offset } = range; offset < range.offset + range.count; offset++) {
          for (const each of this.earlier.take(range, offset)?.responses ?? [])
            this.#responses.withdraw(each);
          this.earlier.add(recordIn(range, offset), false, response ? [response.addPart()] : []);
        }
      if (response !== undefined) this.#responses.add('acknowledged', response);
    }
  }

  /**
   * Records which partitions a resumed consumer has kept. Deliveries from its earlier stream that belong to
   * any other partition are reported as lost.
   */
  inherit(partitions: readonly PartitionRef[]): void {
    const inherited = (this.#inherited ??= new Set(partitions.map(partitionIdKey)));
    for (const each of this.earlier.takeAll((key) => !inherited.has(key)))
      this.#respondToEarlier('lost', each);
    this.#responses.flush();
  }

  /**
   * Creates the ledger of a newly assigned partition. `kept` lists the records from `committedOffset` up to
   * `position` that the client received on an earlier stream, and that are therefore not sent again.
   */
  open(
    position: PartitionPosition,
    committedOffset: number,
    kept: readonly EarlierDelivery[],
  ): DeliveryLedger {
    invariant(this.ledger(position) === undefined, 'a partition has one ledger');
    const ledger = new DeliveryLedger(position, committedOffset);
    const ofTopic = this.#ledgers.get(position.topicId) ?? new Map<number, DeliveryLedger>();
    this.#ledgers.set(position.topicId, ofTopic.set(position.partition, ledger));
    this.partitionCount += 1;
    if (!ledger.isIdle) this.#active.add(ledger);
    if (this.earlier.size === 0) return ledger;
    // Prefer the current entry in `earlier`, because the client may have acknowledged the record since `kept`
    // was computed.
    for (const each of kept) this.#keep(ledger, this.earlier.take(each, each.offset) ?? each);
    for (const each of this.earlier.takePartition(position))
      this.#respondToEarlier(each.offset < committedOffset ? 'acknowledged' : 'lost', each);
    this.#responses.flush();
    return ledger;
  }

  close(at: PartitionRef): void {
    const ledger = this.ledger(at);
    if (ledger !== undefined) {
      this.#abandon(ledger, 0);
      this.partitionCount -= 1;
      this.#active.delete(ledger);
      const ofTopic = this.#ledgers.get(at.topicId)!;
      if (ofTopic.delete(at.partition) && ofTopic.size === 0) this.#ledgers.delete(at.topicId);
    }
    for (const each of this.earlier.takePartition(at)) this.#respondToEarlier('lost', each);
    this.#inherited?.delete(partitionIdKey(at));
    this.#responses.flush();
  }

  /**
   * Registers a record of the message that is being built, and returns its delivery ID, which is valid until
   * the next call. Returns undefined if the client has already acknowledged the record, which must then be
   * skipped.
   */
  deliver(at: PartitionRef, record: LogPosition, bytes: number, sentMs: number): RecordIdWriter | undefined {
    const { offset, leaderEpoch } = record;
    const extending = this.#extending;
    if (extending?.position === at && this.earlier.size === 0 && extending.extend(offset, leaderEpoch, bytes))
      return this.#idWriter.write(offset, offset, bytes);
    const ledger = this.ledger(at)!;
    this.#extending = undefined;
    this.#active.add(ledger);
    if (offset < ledger.committedOffset) return undefined;
    const earlier = this.earlier.take(at, offset);
    if (earlier?.leaderEpoch === leaderEpoch) {
      this.#keep(ledger, { ...earlier, isAcknowledged: true });
      return undefined;
    }
    if (earlier !== undefined) this.#respondToEarlier('lost', earlier);
    const { topicId, partition } = at;
    const first = {
      topicId,
      partition,
      offset,
      leaderEpoch,
      fromOffset: ledger.nextFromOffset,
      heldBytes: bytes,
    };
    const run = new DeliveryRun(first, sentMs, this.window.acknowledgedCount);
    ledger.add(run, bytes);
    this.#sending.push(run);
    this.#extending = ledger;
    this.#idWriter.use(first);
    return this.#idWriter.write(offset, first.fromOffset, bytes);
  }

  /** Completes a message, and returns its delivery ID. The ID is undefined if the message has no records. */
  finishMessage(): Uint8Array | undefined {
    const runs = this.#sending;
    this.#sending = [];
    this.#extending = undefined;
    this.#responses.flush();
    const ranges = runs.map(({ range }) => range);
    for (const [at, { count, heldBytes: bytes }] of ranges.entries())
      this.window.add({ count, bytes, sentMs: runs[at]!.sentMs });
    return ranges.length === 0 ? undefined : encodeDelivery({ ranges });
  }

  acknowledge(ids: readonly Delivery[]): void {
    const finished: SentRecords[] = [];
    for (const id of ids) {
      const ledger = 'ranges' in id ? undefined : this.ledger(id);
      const run = 'ranges' in id ? undefined : ledger?.find(id.offset, id.leaderEpoch);
      if (run !== undefined && !('ranges' in id) && run.hasId(id))
        finished.push(ledger!.acknowledge(run, id.offset, id.offset + 1, 'single'));
      else {
        const response = this.#responses.open(id);
        for (const range of rangesOf(id)) this.#acknowledgeRange(range, response, finished);
        this.#responses.add('acknowledged', response);
      }
    }
    this.window.acknowledge(finished, this.#clock.monotonicMs());
    this.#responses.flush();
  }

  /**
   * Takes back the named records and all later ones, in the partitions for which `isRecalled` is true. IDs
   * that name no open record are ignored, because their partition may have been lost meanwhile. Returns the
   * ledgers that were rewound.
   */
  release(ids: readonly Delivery[], isRecalled: (at: PartitionRef) => boolean): DeliveryLedger[] {
    const rewound: DeliveryLedger[] = [];
    const byLedger = new Map<DeliveryLedger, DeliveryRange[]>();
    for (const range of ids.flatMap(rangesOf)) {
      const ledger = this.ledger(range);
      if (ledger === undefined || !isRecalled(ledger.position)) continue;
      if (!byLedger.has(ledger)) byLedger.set(ledger, []);
      byLedger.get(ledger)!.push(range);
    }
    for (const [ledger, ranges] of byLedger) {
      const first = ledger.firstReleasable(ranges);
      if (first === undefined) continue;
      this.takeBack(ledger, first);
      rewound.push(ledger);
    }
    return rewound;
  }

  /** Takes back the unacknowledged record `first` and all later ones. The partition's feed must be closed. */
  takeBack(ledger: DeliveryLedger, first: RecordDelivery): void {
    this.#abandon(ledger, first.offset);
    ledger.rewind(first);
    // A later ID of a released record must not pass for one of an earlier stream.
    this.#inherited?.delete(partitionIdKey(first));
    this.#responses.flush();
  }

  /** Tells the client that it no longer holds these records. */
  respondLost(ids: readonly RecordDelivery[]): void {
    for (const id of ids) this.#responses.add('lost', id);
    this.#responses.flush();
  }

  /** Stops or restarts the processing timeout for the records that the client has of a partition. */
  setPaused(ledger: DeliveryLedger, isPaused: boolean): void {
    if (!isPaused) this.window.beforeUnpause(this.#clock.monotonicMs());
    for (const run of ledger.runs)
      if (isPaused !== (run.standing === 'paused'))
        ledger.move(run, isPaused ? 'paused' : 'overtaken', this.window);
  }

  /**
   * Confirms to the client all deliveries below these positions, which this stream or a transaction has
   * committed.
   */
  onStored(positions: readonly StoredPosition[]): void {
    const removed = nothingRemoved();
    for (const position of positions) this.ledger(position)?.takeStored(position.offset, removed);
    this.window.acknowledge(removed.open, this.#clock.monotonicMs());
    for (const { id } of removed.records) this.#responses.add('acknowledged', id);
    for (const response of removed.responses) this.#responses.add('acknowledged', response);
    this.#responses.flush();
  }

  /**
   * Handles a truncation of the log at `position`: drops the deliveries from there on, and marks the ledger
   * so that the committed offset is moved back.
   */
  onTruncated(position: PartitionPosition): void {
    const { offset, leaderEpoch } = position;
    const ledger = this.ledger(position)!;
    ledger.truncatedTo = { offset, leaderEpoch };
    this.#active.add(ledger);
    this.#abandon(ledger, offset);
    this.#responses.flush();
  }

  /** Call this when a partition has advanced without a delivery. */
  onMoved(at: PartitionRef): void {
    this.#active.add(this.ledger(at)!);
  }

  #acknowledgeRange(range: DeliveryRange, response: PendingResponse, finished: SentRecords[]): void {
    const ledger = this.ledger(range);
    const endOffset = range.offset + range.count;
    for (let { offset } = range; offset < endOffset;) {
      const run = ledger?.find(offset, range.leaderEpoch);
      const nextOffset = run === undefined ? offset + 1 : Math.min(endOffset, run.endOffset);
      if (run !== undefined) {
        finished.push(ledger!.acknowledge(run, offset, nextOffset, 'covered'));
        ledger!.addResponse(response, nextOffset);
      } else if (offset >= (ledger?.committedOffset ?? 0)) {
        const record = recordIn(range, offset);
        if (this.#mayBeEarlier(record, ledger)) this.#acknowledgeEarlier(record, response);
        else response.outcome = 'lost';
      }
      offset = nextOffset;
    }
  }

  /**
   * A record can be named by its own ID and by those of several messages. A repeated ID gets one response.
   */
  #acknowledgeEarlier(record: RecordDelivery, response: PendingResponse): void {
    const replaced = this.earlier.take(record, record.offset);
    const isSameRecord = replaced?.leaderEpoch === record.leaderEpoch;
    const responses: PendingResponse[] = [];
    for (const each of replaced?.responses ?? []) {
      if (!replaced!.isAcknowledged || (each !== response && each.key === response.key))
        this.#responses.withdraw(each);
      else if (isSameRecord && responses.length + 1 < MAX_EARLIER_IDS) responses.push(each);
      else this.#responses.add('lost', each);
    }
    this.earlier.add(record, true, [...responses, response.addPart()]);
  }

  #mayBeEarlier(id: RecordDelivery, ledger: DeliveryLedger | undefined): boolean {
    const isAhead = id.offset >= (ledger?.position.offset ?? 0);
    const hasRoom = this.earlier.size < MAX_DELIVERED_RECORDS;
    return isAhead && hasRoom && this.#inherited?.has(partitionIdKey(id)) !== false;
  }

  /** Moves a delivery of an earlier stream into the ledger. */
  #keep(ledger: DeliveryLedger, earlier: EarlierDelivery): void {
    const { offset, isAcknowledged, responses } = earlier;
    const run = new DeliveryRun(earlier, this.#clock.monotonicMs(), this.window.acknowledgedCount);
    ledger.add(run, earlier.heldBytes);
    this.#active.add(ledger);
    if (!isAcknowledged) {
      this.window.add({ count: 1, bytes: earlier.heldBytes, sentMs: run.sentMs });
      for (const response of responses) this.#responses.withdraw(response);
    } else if (responses.length === 0) ledger.acknowledge(run, offset, offset + 1, 'single');
    else {
      ledger.acknowledge(run, offset, offset + 1, 'covered');
      for (const response of responses) {
        ledger.addResponse(response, offset + 1);
        this.#responses.add('acknowledged', response);
      }
    }
  }

  #respondToEarlier(outcome: Outcome, earlier: EarlierDelivery): void {
    if (earlier.responses.length === 0) this.#responses.add(outcome, earlier);
    for (const each of earlier.responses) this.#responses.add(outcome, each);
  }

  #abandon(ledger: DeliveryLedger, offset: number): void {
    const removed = nothingRemoved();
    ledger.takeFrom(offset, removed);
    for (const records of removed.open) this.window.remove(records);
    for (const { id, state } of removed.records) if (state !== 'open') this.#responses.add('lost', id);
    for (const response of removed.responses) this.#responses.add('lost', response);
  }
}
