// The ID with which a consumer acknowledges a record, on any broker.
//
// Contract: the topic ID and the leader epoch keep an ID from naming another record after a topic was created
// again, after an unclean election and after a restore. Like a token, an ID grants no permission.

import { FieldReader, FieldWriter, integer, MalformedRecord, uuid } from '@tidemark/codec';
import { TidemarkError, type TopicId } from '@tidemark/core';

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

const MAX_INT32 = 2 ** 31 - 1;
const topicIdField = uuid<TopicId>();
const epochField = integer(MAX_INT32, -1);

export function encodeRecordDelivery(delivery: RecordDelivery): Uint8Array {
  const writer = new FieldWriter();
  topicIdField.write(writer, delivery.topicId);
  writer.unsigned(delivery.partition);
  epochField.write(writer, delivery.leaderEpoch);
  writer.unsigned(delivery.offset);
  writer.unsigned(delivery.offset - delivery.fromOffset);
  writer.unsigned(delivery.heldBytes);
  return writer.finish();
}

/**
 * Parses a delivery ID. If the ID is malformed, throws INVALID_REQUEST with a message that names the
 * request's `field`.
 */
export function decodeRecordDelivery(field: string, id: Uint8Array): RecordDelivery {
  const reader = new FieldReader(id);
  try {
    const topicId = topicIdField.read(reader);
    const partition = reader.unsigned(MAX_INT32);
    const leaderEpoch = epochField.read(reader);
    const offset = reader.unsigned(Number.MAX_SAFE_INTEGER - 1);
    const fromOffset = offset - reader.unsigned(offset);
    const heldBytes = reader.unsigned(MAX_INT32);
    if (reader.left === 0) return { topicId, partition, offset, leaderEpoch, fromOffset, heldBytes };
  } catch (thrown) {
    if (!(thrown instanceof MalformedRecord)) throw thrown;
  }
  const text = `${field} has ${id.length} bytes that are not a delivery ID; send the delivery_id of a record unchanged`;
  throw new TidemarkError('INVALID_REQUEST', text);
}
