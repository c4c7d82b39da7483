// The short paths for writing a record and for reading a topic.

import { MAX_INT32 } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { NewRecord, ReadRecordsResponseOutput, StartPosition } from '@tidemark/messages';
import { invalidRequest } from '../errors.ts';
import { idOf, MAX_ID_LENGTH, type ServerEvent } from '../event-stream.ts';
import { jsonReply, plainBody } from '../plan.ts';
import { recordsJson } from './json-forms.ts';
import {
  duration,
  flag,
  integer,
  oneOf,
  repeated,
  requireAtMostOne,
  text,
  time,
  type Parameter,
} from './parameters.ts';
import { headerParameters, idInHeader, storedHeaders } from './request-headers.ts';
import { eventsPlan, resumeParameters } from './resuming.ts';
import { defineRoute } from './route.ts';

const { ProduceRecords, ReadRecords } = recordService;
const PATH = '/v1/topics/{topic}/records';
/** The resume token for this many partitions always fits into `MAX_ID_LENGTH`. */
export const MAX_READ_PARTITIONS = 250;
/** The JSON of a message is built in one turn of the event loop. */
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;

export const writeRecord = defineRoute({
  name: 'writeRecord',
  method: 'POST',
  path: PATH,
  kind: 'write',
  rpc: ProduceRecords.path,
  doc: 'Stores one record, whose value is the body.',
  parameters: {
    key: text('The key. Records with the same key go to the same partition, and keep their order.'),
    acks: oneOf(
      { all: 'ACKS_ALL', '-1': 'ACKS_ALL', '1': 'ACKS_LEADER', '0': 'ACKS_NONE' },
      'The replicas that must have the record before the response: `all` (the default), `1` or `0`.',
    ),
    partition: integer(0, MAX_INT32, 'The partition. By default, the key decides.'),
    ...headerParameters,
    timestamp: time("The timestamp of the record. The default is the broker's time."),
    delay: duration('366d', 'Consumers get the record after this time.'),
    at: time('Consumers get the record at this time.'),
    tombstone: flag(
      'If true, the value is null, which deletes the key in a compacted topic. It needs `key` and an empty body.',
    ),
  },
  plan({ names: [topic = ''], query, headers, maxRequestBytes }) {
    const { key, acks = 'ACKS_ALL', partition, timestamp, delay, at, tombstone = false } = query;
    requireAtMostOne(query, 'delay', 'at');
    if (tombstone && key === undefined)
      throw invalidRequest('a tombstone deletes a key; add the parameter key');
    const record: NewRecord = { id: idInHeader(headers, 'idempotency-key') ?? '' };
    record.headers = storedHeaders(query, headers);
    if (key !== undefined) record.key = Buffer.from(key);
    if (timestamp !== undefined) record.timestampMs = timestamp;
    if (delay !== undefined) record.delayMs = delay;
    if (at !== undefined) record.deliverAtMs = at;
    return {
      rpc: ProduceRecords.path,
      body: tombstone ? { maxBytes: 0, advice: 'a tombstone has no value' } : plainBody(maxRequestBytes),
      async run(calls, body) {
        if (!tombstone) record.value = body;
        const request = { topic, acks, records: [record], ...(partition !== undefined && { partition }) };
        // A call fails as a whole if its only record fails.
        const receipt = (await calls.unary(ProduceRecords, request)).receipts[0]!;
        const offset = receipt.offset < 0 ? null : receipt.offset;
        return jsonReply(
          JSON.stringify({ partition: receipt.partition, offset, duplicate: receipt.duplicate }),
        );
      },
    };
  },
});

const startTime = time('');
const start: Parameter<StartPosition> = {
  doc: 'Where reading begins: `earliest` (the default), `latest`, which needs `follow`, or a time.',
  schema: { type: 'string', examples: ['earliest', 'latest', '2027-01-31T08:00:00Z'] },
  expected: `earliest, latest, ${startTime.expected}`,
  parse(value) {
    if (value === 'earliest' || value === 'latest') return { [value]: {} };
    const timestampMs = startTime.parse(value);
    return timestampMs === undefined ? undefined : { timestampMs };
  },
};

export const readRecords = defineRoute({
  name: 'readRecords',
  method: 'GET',
  path: PATH,
  kind: 'events',
  doc: 'Sends the committed records of a topic as server-sent events, without a consumer group.',
  parameters: {
    start,
    follow: flag(
      'If true, the stream waits for new records. Otherwise it ends after those that existed when the read began.',
    ),
    limit: integer(1, Number.MAX_SAFE_INTEGER, 'The read ends after this many records.'),
    partition: repeated(integer(0, MAX_INT32, 'A partition to read. The default is all of them.')),
    offset: integer(
      0,
      Number.MAX_SAFE_INTEGER,
      'The first offset to read, instead of `start`. It needs exactly one `partition`.',
    ),
    max_message_bytes: integer(
      65_536,
      MAX_MESSAGE_BYTES,
      'A larger record arrives without its content. The default is 4 MiB.',
    ),
    ...resumeParameters,
  },
  plan(input) {
    const {
      names: [topic = ''],
      query,
    } = input;
    const {
      follow = false,
      limit = 0,
      partition = [],
      offset,
      max_message_bytes: maxMessageBytes = 0,
    } = query;
    requireAtMostOne(query, 'start', 'offset');
    if (offset !== undefined && partition.length !== 1)
      throw invalidRequest(`offset belongs to one partition, but ${partition.length} are given; give one`);
    const first =
      offset === undefined
        ? (query.start ?? null)
        : { offsets: { positions: [{ partition: partition[0]!, offset }] } };
    const request = { topic, follow, limit, maxMessageBytes, partitions: [...partition], start: first };
    return eventsPlan(ReadRecords.path, input, (calls, resumeToken, events) =>
      calls.stream(ReadRecords, { ...request, resumeToken }, (message, written) => {
        const event = eventOf(message, resumeToken.length === 0);
        if (event === undefined) events.heartbeat(written);
        else events.send(event, written);
      }),
    );
  },
});

/** Returns undefined for a heartbeat. Throws if a client could not send the event's ID back. */
function eventOf(message: ReadRecordsResponseOutput, isNewRead: boolean): ServerEvent | undefined {
  const { records, started, gap, warning } = message;
  const id = idOf(message.resumeToken);
  // A read that has begun continues through added partitions for as long as its actual IDs fit.
  if (
    (isNewRead && (started?.positions.length ?? 0) > MAX_READ_PARTITIONS) ||
    (id?.length ?? 0) > MAX_ID_LENGTH
  ) {
    throw invalidRequest(
      `the read has more than ${MAX_READ_PARTITIONS} partitions, whose positions may not fit into the header Last-Event-ID; divide it with the parameter partition, or use gRPC`,
    );
  }
  if (records) return { id, json: recordsJson(records.records) };
  if (started) {
    const positions = started.positions.map(({ partition, offset }) => ({ partition, offset }));
    return { name: 'started', id, json: JSON.stringify({ positions }) };
  }
  if (gap) {
    const { partition, fromOffset, toOffset } = gap;
    const reason = gap.reason.replace('GAP_REASON_', '').toLowerCase();
    return { name: 'gap', id, json: JSON.stringify({ partition, fromOffset, toOffset, reason }) };
  }
  if (warning)
    return { name: 'warning', id, json: JSON.stringify({ name: warning.name, message: warning.message }) };
  return message.kind === 'caughtUp' ? { name: 'caught_up', id, json: '{}' } : undefined;
}
