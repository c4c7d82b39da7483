// The IDs with which a consumer acknowledges one record, or all records of a message, on any broker.
//
// Contract: the topic ID and the leader epoch keep an ID from naming another record after a topic was created
// again, after an unclean election and after a restore. Like a token, an ID grants no permission.
//
// The ID of a record has the fields of a `RecordDelivery`. The ID of a message continues with the count of
// its first range, and then has the other ranges, each with a flag that says whether it names another topic.

import { FieldReader, FieldWriter, flag, integer, MalformedRecord, uuid } from '@tidemark/codec';
import { MAX_INT32, TidemarkError, type TopicId } from '@tidemark/core';

export interface RecordDelivery {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly offset: number;
  readonly leaderEpoch: number;
  /**
   * The offset after the previously delivered record, or the committed offset at which the stream began. The
   * range from `fromOffset` up to, but excluding, `offset` contains no record for the group. So this record
   * is the next one to acknowledge if `fromOffset <= committed <= offset`.
   */
  readonly fromOffset: number;
  /**
   * The size that a resumed stream counts against its flow-control window while the client has not
   * acknowledged the record.
   */
  readonly heldBytes: number;
}

/** The records at `count` consecutive offsets from `offset` on. `heldBytes` is their total. */
export interface DeliveryRange extends RecordDelivery {
  readonly count: number;
}

/** The records of one message, in at least one range. */
interface MessageDelivery {
  readonly ranges: readonly DeliveryRange[];
}

export type Delivery = MessageDelivery | RecordDelivery;

/** No message has more records, and a consumer can hold no more. */
export const MAX_DELIVERED_RECORDS = 20_000;
/** An upper bound for what one range adds to the ID of a message. */
export const MAX_RANGE_BYTES = 56;

const TOPIC_ID_BYTES = 16;
const MIN_RANGE_BYTES = 7;
const MAX_OFFSET = Number.MAX_SAFE_INTEGER - 1;
const topicIdField = uuid<TopicId>();
const epochField = integer(MAX_INT32, -1);

export function encodeDelivery(delivery: Delivery): Uint8Array {
  const writer = new FieldWriter();
  if (!('ranges' in delivery)) writeRecord(writer, delivery, true);
  else {
    let previous: TopicId | undefined;
    for (const range of delivery.ranges) {
      if (previous !== undefined) flag.write(writer, range.topicId !== previous);
      writeRecord(writer, range, range.topicId !== previous);
      writer.unsigned(range.count);
      previous = range.topicId;
    }
  }
  return writer.finish();
}

function writeRecord(writer: FieldWriter, delivery: RecordDelivery, namesTopic: boolean): void {
  if (namesTopic) topicIdField.write(writer, delivery.topicId);
  writer.unsigned(delivery.partition);
  epochField.write(writer, delivery.leaderEpoch);
  writer.unsigned(delivery.offset);
  writer.unsigned(delivery.offset - delivery.fromOffset);
  writer.unsigned(Math.min(MAX_INT32, delivery.heldBytes));
}

/**
 * Parses a delivery ID. If the ID is malformed, throws INVALID_REQUEST with a message that names the
 * request's `field`.
 */
export function decodeDelivery(field: string, id: Uint8Array): Delivery {
  const reader = new FieldReader(id);
  try {
    const first = readRecord(reader, topicIdField.read(reader));
    return reader.left === 0 ? first : { ranges: readRanges(reader, first) };
  } catch (thrown) {
    if (!(thrown instanceof MalformedRecord)) throw thrown;
    const text = `${field} has ${id.length} bytes that are not a delivery ID; send the delivery_id of a record or a message unchanged`;
    throw new TidemarkError('INVALID_REQUEST', text);
  }
}

function readRecord(reader: FieldReader, topicId: TopicId): RecordDelivery {
  const partition = reader.unsigned(MAX_INT32);
  const leaderEpoch = epochField.read(reader);
  const offset = reader.unsigned(MAX_OFFSET);
  const fromOffset = offset - reader.unsigned(offset);
  return { topicId, partition, offset, leaderEpoch, fromOffset, heldBytes: reader.unsigned(MAX_INT32) };
}

function readRanges(reader: FieldReader, first: RecordDelivery): DeliveryRange[] {
  const ranges: DeliveryRange[] = [];
  let leftCount = MAX_DELIVERED_RECORDS;
  for (
    let start = first;
    ;
    start = readRecord(reader, flag.read(reader) ? topicIdField.read(reader) : start.topicId)
  ) {
    const count = reader.unsigned(Math.min(leftCount, MAX_OFFSET + 1 - start.offset));
    if (count === 0) throw new MalformedRecord('a range is empty');
    leftCount -= count;
    ranges.push({ ...start, count });
    if (reader.left === 0) return ranges;
  }
}

/** Returns an upper bound for the number of ranges in an ID, without parsing it. */
export const maxRangeCount = ({ length }: Uint8Array): number =>
  Math.max(1, Math.floor((length - TOPIC_ID_BYTES + 1) / MIN_RANGE_BYTES));

export const rangesOf = (delivery: Delivery): readonly DeliveryRange[] =>
  'ranges' in delivery ? delivery.ranges : [{ ...delivery, count: 1 }];

export const recordCountOf = (delivery: Delivery): number =>
  'ranges' in delivery ? delivery.ranges.reduce((sum, { count }) => sum + count, 0) : 1;

/** Returns the record at `offset` of a range, with an equal part of its size. */
export function recordIn(range: DeliveryRange, offset: number): RecordDelivery {
  const { topicId, partition, leaderEpoch, count } = range;
  const fromOffset = offset === range.offset ? range.fromOffset : offset;
  return {
    topicId,
    partition,
    offset,
    leaderEpoch,
    fromOffset,
    heldBytes: Math.floor(range.heldBytes / count),
  };
}

/** Encodes the IDs of the records of a stream like `encodeDelivery`, but without allocating. */
export class RecordIdWriter {
  /** The latest ID is in the first `length` bytes. */
  readonly bytes = new Uint8Array(MAX_RANGE_BYTES);
  length = 0;
  #prefixLength = 0;
  #topicId: TopicId | undefined;

  /** Sets the fields that the following IDs share. */
  use({
    topicId,
    partition,
    leaderEpoch,
  }: Pick<RecordDelivery, 'leaderEpoch' | 'partition' | 'topicId'>): void {
    if (topicId !== this.#topicId) {
      const writer = new FieldWriter();
      topicIdField.write(writer, topicId);
      this.bytes.set(writer.finish());
      this.#topicId = topicId;
    }
    this.#prefixLength = this.#unsigned(this.#unsigned(TOPIC_ID_BYTES, partition), leaderEpoch + 1);
  }

  write(offset: number, fromOffset: number, heldBytes: number): this {
    const end = this.#unsigned(this.#unsigned(this.#prefixLength, offset), offset - fromOffset);
    this.length = this.#unsigned(end, Math.min(MAX_INT32, heldBytes));
    return this;
  }

  #unsigned(at: number, value: number): number {
    for (; value >= 128; value = Math.floor(value / 128)) this.bytes[at++] = (value & 127) | 128;
    this.bytes[at] = value;
    return at + 1;
  }
}
