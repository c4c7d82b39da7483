// Tracks the records of a consumer across all its partitions, from the moment a record is sent until its
// offset is committed.
//
// Every delivery ID that the client acknowledges is answered in either an `acknowledged` or a `lost` message.

import { encodeRecordDelivery, type RecordDelivery, type StoredPosition } from '@tidemark/api';
import type { Clock } from '@tidemark/core';
import { errorDetail } from '@tidemark/messages';
import { MAX_DELIVERY_IDS, type ConsumerJoin } from './consumer-join.ts';
import { DeliveryLedger, type Delivery } from './delivery-ledger.ts';
import { DeliveryWindow } from './delivery-window.ts';
import { EarlierDeliveries, partitionIdKey, type EarlierDelivery } from './earlier-deliveries.ts';
import type { LogPosition, PartitionPosition, PartitionRef } from './reading-client.ts';
import type { RecordOutbox } from './record-outbox.ts';

/**
 * Maximum number of delivery IDs in one response, chosen so that the response fits into the smallest allowed
 * `max_message_bytes`.
 */
const IDS_PER_MESSAGE = 1_000;
const LOST = errorDetail(
  'INVALID_RECORD_STATE',
  'this consumer no longer holds these records, because their partition was reassigned, moved or truncated; they may be delivered again',
);

export class OpenDeliveries {
  readonly window: DeliveryWindow;
  readonly earlier = new EarlierDeliveries();
  readonly #clock: Clock;
  readonly #outbox: Pick<RecordOutbox, 'send'>;
  readonly #ledgers = new Map<string, DeliveryLedger>();
  /** Includes all ledgers that are not idle, so that idle partitions cause no work. */
  readonly #active = new Set<DeliveryLedger>();
  /**
   * The keys of the partitions that a resumed consumer has kept from its earlier stream, or undefined until
   * its assignment is known.
   */
  #inherited: Set<string> | undefined;
  /**
   * Caches the ledger that was looked up last. Consecutive records usually belong to the same partition, so
   * the cache saves most map lookups.
   */
  #recent: DeliveryLedger | undefined;
  #size = 0;

  constructor(clock: Clock, outbox: Pick<RecordOutbox, 'send'>, join: ConsumerJoin) {
    this.#clock = clock;
    this.#outbox = outbox;
    this.window = new DeliveryWindow(join);
    this.#inherited = join.resumes ? undefined : new Set();
  }

  /** The ledgers that have deliveries, or an offset to commit. */
  get ledgers(): DeliveryLedger[] {
    for (const ledger of this.#active) if (ledger.isIdle) this.#active.delete(ledger);
    return [...this.#active];
  }

  /** The number of deliveries in all ledgers. */
  get size(): number {
    return this.#size;
  }

  ledger(at: Omit<StoredPosition, 'offset'>): DeliveryLedger | undefined {
    const recent = this.#recent?.position;
    if (recent?.partition !== at.partition || recent.topicId !== at.topicId)
      this.#recent = this.#ledgers.get(partitionIdKey(at));
    return this.#recent;
  }

  /**
   * Records which partitions a resumed consumer has kept. Deliveries from its earlier stream that belong to
   * any other partition are reported as lost.
   */
  inherit(partitions: readonly PartitionRef[]): void {
    const inherited = (this.#inherited ??= new Set(partitions.map(partitionIdKey)));
    this.#report(
      'lost',
      this.earlier.takeAll((key) => !inherited.has(key)),
    );
  }

  /**
   * Creates the ledger of a newly assigned partition. `kept` lists the records from `committedOffset` up to
   * `position` that the client received on an earlier stream, and that are therefore not sent again.
   */
  open(position: PartitionPosition, committedOffset: number, kept: readonly EarlierDelivery[]): void {
    const ledger = new DeliveryLedger(position, committedOffset);
    const key = partitionIdKey(position);
    const sent = {
      sentMs: this.#clock.monotonicMs(),
      acknowledgedBefore: this.window.acknowledgedCount,
    };
    this.#ledgers.set(key, ledger);
    if (!ledger.isIdle) this.#active.add(ledger);
    // Prefer the current entry in `earlier`, because the client may have acknowledged the record since `kept`
    // was computed.
    for (const each of kept)
      this.#add(ledger, {
        ...(this.earlier.take(each, each.offset) ?? each),
        ...sent,
        bytes: each.heldBytes,
      });
    const rest = this.earlier.takeAll((other) => other === key);
    this.#report(
      'acknowledged',
      rest.filter(({ offset }) => offset < committedOffset),
    );
    this.#report(
      'lost',
      rest.filter(({ offset }) => offset >= committedOffset),
    );
  }

  close(at: PartitionRef): void {
    const key = partitionIdKey(at);
    const ledger = this.ledger(at);
    this.#abandon(ledger?.takeFrom(0) ?? []);
    if (ledger !== undefined) this.#active.delete(ledger);
    this.#report(
      'lost',
      this.earlier.takeAll((other) => other === key),
    );
    this.#ledgers.delete(key);
    this.#inherited?.delete(key);
    this.#recent = undefined;
  }

  /**
   * Registers a record that is about to be sent, and returns its delivery ID. Returns undefined if the client
   * has already acknowledged the record, which must then be skipped.
   */
  deliver(
    at: PartitionRef,
    { offset, leaderEpoch }: LogPosition,
    bytes: number,
    sentMs: number,
  ): Uint8Array | undefined {
    const ledger = this.ledger(at)!;
    if (offset < ledger.committedOffset) {
      this.#active.add(ledger);
      return undefined;
    }
    const earlier = this.earlier.take(at, offset);
    const isAcknowledged = earlier?.leaderEpoch === leaderEpoch;
    if (earlier !== undefined && !isAcknowledged) this.#report('lost', [earlier]);
    const { topicId, partition } = at;
    const fromOffset = isAcknowledged ? earlier.fromOffset : ledger.nextFromOffset;
    const acknowledgedBefore = this.window.acknowledgedCount;
    const delivery = {
      topicId,
      partition,
      offset,
      leaderEpoch,
      fromOffset,
      heldBytes: isAcknowledged ? earlier.heldBytes : bytes,
      isAcknowledged,
      bytes,
      sentMs,
      acknowledgedBefore,
    };
    this.#add(ledger, delivery);
    return isAcknowledged ? undefined : encodeRecordDelivery(delivery);
  }

  acknowledge(ids: readonly RecordDelivery[]): void {
    const finished: Delivery[] = [];
    const stored: RecordDelivery[] = [];
    const lost: RecordDelivery[] = [];
    for (const id of ids) {
      const ledger = this.ledger(id);
      const delivery = ledger?.find(id);
      if (delivery !== undefined) {
        if (!delivery.isAcknowledged) finished.push(delivery);
        delivery.isAcknowledged = true;
        delivery.fromOffset = id.fromOffset;
        delivery.heldBytes = id.heldBytes;
      } else if (id.offset < (ledger?.committedOffset ?? 0)) stored.push(id);
      else if (this.#mayBeEarlier(id, ledger)) this.earlier.add(id, true);
      else lost.push(id);
    }
    this.window.acknowledge(finished, this.#clock.monotonicMs());
    this.#report('acknowledged', stored);
    this.#report('lost', lost);
  }

  /**
   * Confirms to the client all deliveries below these positions, which this stream or a transaction has
   * committed.
   */
  onStored(positions: readonly StoredPosition[]): void {
    const stored = positions.flatMap((position) => this.ledger(position)?.takeStored(position.offset) ?? []);
    this.#size -= stored.length;
    this.window.acknowledge(
      stored.filter(({ isAcknowledged }) => !isAcknowledged),
      this.#clock.monotonicMs(),
    );
    this.#report('acknowledged', stored);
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
    this.#abandon(ledger.takeFrom(offset));
  }

  /** Call this when a partition has advanced without a delivery. */
  onMoved(at: PartitionRef): void {
    this.#active.add(this.ledger(at)!);
  }

  #mayBeEarlier(id: RecordDelivery, ledger: DeliveryLedger | undefined): boolean {
    const isAhead = id.offset >= (ledger?.position.offset ?? 0);
    return (
      isAhead && this.#inherited?.has(partitionIdKey(id)) !== false && this.earlier.size < MAX_DELIVERY_IDS
    );
  }

  #add(ledger: DeliveryLedger, delivery: Delivery): void {
    if (ledger.size === 0) this.#active.add(ledger);
    ledger.add(delivery);
    this.#size += 1;
    if (!delivery.isAcknowledged) this.window.add(delivery);
  }

  #abandon(deliveries: readonly Delivery[]): void {
    this.#size -= deliveries.length;
    for (const delivery of deliveries) if (!delivery.isAcknowledged) this.window.remove(delivery);
    this.#report(
      'lost',
      deliveries.filter(({ isAcknowledged }) => isAcknowledged),
    );
  }

  #report(kind: 'acknowledged' | 'lost', deliveries: readonly RecordDelivery[]): void {
    for (let at = 0; at < deliveries.length; at += IDS_PER_MESSAGE) {
      const deliveryIds = deliveries.slice(at, at + IDS_PER_MESSAGE).map(encodeRecordDelivery);
      const message =
        kind === 'lost' ? { lost: { deliveryIds, error: LOST } } : { acknowledged: { deliveryIds } };
      this.#outbox.send(message, deliveryIds.length * deliveryIds[0]!.length);
    }
  }
}
