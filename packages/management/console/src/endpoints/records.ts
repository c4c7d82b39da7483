// Single records: their content, their path to each group, and sending one.

import { isTopicName } from '@tidemark/core';
import {
  deliveryStates,
  isCopiedHeader,
  jobOfRecord,
  noRecordError,
  readRecord,
  readRecordTrace,
  recordDeliveries,
  sendRecord,
  type RecordAddress,
  type TraceGap,
} from '@tidemark/operations';
import { readDeadLetterHeaders } from '@tidemark/record';
import * as z from 'zod';
import { action, download, query, type EndpointContext } from '../endpoint.ts';
import { attempt, HttpError } from '../errors.ts';
import { contentOutput, cutContent, DETAIL_BYTES, LIST_BYTES } from '../payloads/payload.ts';
import { decodedSchema, formatSchema } from '../payloads/schema-registry.ts';
import {
  errorOutput,
  int64Output,
  nameInput,
  offsetInput,
  pageOf,
  pageOutput,
  pagingInput,
} from '../schemas.ts';
import { recordListEndpoints } from './record-lists.ts';

/**
 * Maximum size of a record that can be copied. Encoded as base64, it still fits into the body of a
 * `records/send` request.
 */
const MAX_COPY_BYTES = 1280 * 1024;
const MAX_HEADERS = 200;
const MAX_GAPS = 10;

const addressInput = z.object({ topic: nameInput, partition: z.int().min(0), offset: offsetInput });
const partInput = addressInput.extend({ part: z.enum(['key', 'value']) });
const addressOutput = z.object({ topic: z.string(), partition: z.int(), offset: int64Output });

const contentOf = <Bytes extends z.ZodType>(bytes: Bytes) => ({
  key: bytes.nullable(),
  value: bytes.nullable(),
  headers: z.array(z.object({ key: z.string(), value: bytes.nullable() })).max(MAX_HEADERS),
});
const bytesInput = z.base64().transform((text) => Buffer.from(text, 'base64'));
const bytesOutput = z
  .custom<Uint8Array>()
  .transform((bytes) => Buffer.from(bytes).toString('base64'))
  .pipe(z.base64());

const delivery = z.object({
  groupId: z.string(),
  type: z.enum(['consumer', 'share']).optional(),
  isQueue: z.boolean(),
  state: z.enum(deliveryStates),
  member: z.string().optional(),
  committedOffset: int64Output.optional(),
  deliveryCount: z.int().optional(),
  untilTimestampMs: z.number().optional(),
  lastError: z
    .string()
    .overwrite((text) => text.slice(0, LIST_BYTES))
    .optional(),
  deadLetter: addressOutput.extend({ isOpen: z.boolean().optional() }).optional(),
  error: errorOutput.optional(),
});

async function recordAt(context: EndpointContext, address: RecordAddress) {
  const stored = await readRecord(context, address);
  if (stored === undefined) throw noRecordError(address);
  return stored;
}

async function payloadAt(
  context: EndpointContext,
  { part, ...address }: z.output<typeof partInput>,
): Promise<Uint8Array> {
  const bytes = (await recordAt(context, address)).record[part];
  if (bytes === null) throw new HttpError(404, 'NOT_FOUND', `The ${part} of this record is null.`);
  return bytes;
}

function describeGap(gap: TraceGap) {
  if (gap.type === 'group') return { missing: `group ${gap.groupId}`, error: gap.error };
  return { missing: `the ${gap.type} of broker ${gap.broker.brokerId}`, error: gap.broker.error };
}

export const recordEndpoints = {
  ...recordListEndpoints,
  record: query({
    summary: 'Reads one record.',
    input: addressInput,
    output: z.object({
      ...contentOutput,
      timestampMs: z.number(),
      deadLetterOf: addressOutput.optional(),
      job: z
        .object({ queue: z.string(), id: z.string() })
        .optional()
        .describe('Set in the topics of a queue.'),
    }),
    async handle(address, context) {
      const { record, batch } = await recordAt(context, address);
      const origin = readDeadLetterHeaders(record.headers);
      const isDeadLetter = isTopicName(origin.topic) && origin.partition >= 0 && origin.offset >= 0;
      return {
        ...cutContent(record, DETAIL_BYTES),
        timestampMs: record.timestampMs,
        deadLetterOf: isDeadLetter ? origin : undefined,
        job: (await attempt(jobOfRecord(context.admin, record, batch.partitionLeaderEpoch))).value,
      };
    },
  }),
  'record/download': download({
    summary: 'Returns all bytes of a key or value.',
    input: partInput,
    async handle(input, context) {
      const { topic, partition, offset, part } = input;
      return {
        fileName: `${topic}-${partition}-${offset}-${part}.bin`,
        bytes: await payloadAt(context, input),
      };
    },
  }),
  'record/decoded': query({
    summary: 'Decodes a key or value with its schema from the registry.',
    input: partInput.extend({ format: formatSchema }),
    output: decodedSchema,
    async handle(input, context) {
      const bytes = await payloadAt(context, input);
      return context.schemaRegistry.decoderFor(context.user.principal, DETAIL_BYTES)(bytes, input.format);
    },
  }),
  'record/path': query({
    summary: 'Describes the producer, transaction and replicas of a record, and its state in each group.',
    input: addressInput.extend(pagingInput),
    output: z.object({
      producer: z.object({ producerId: int64Output, producerEpoch: z.int(), sequence: z.int() }).optional(),
      transaction: z
        .object({
          outcome: z.enum(['open', 'ended', 'committed', 'aborted']),
          transactionalId: z.string().optional(),
        })
        .optional(),
      leaderEpoch: z.int(),
      replicas: z.array(z.object({ brokerId: z.int(), hasRecord: z.boolean() })),
      groups: z.object(pageOutput(delivery)),
      gaps: z
        .array(z.object({ missing: z.string(), error: errorOutput }))
        .describe('The first parts that could not be read.'),
    }),
    async handle({ topic, partition, offset, ...paging }, context) {
      const gaps: TraceGap[] = [];
      const { trace } = await readRecordTrace(context, { topic, partition, offset }, (gap) => gaps.push(gap));
      const isDescribed = (groupId: string): boolean =>
        !gaps.some((gap) => gap.type === 'group' && gap.groupId === groupId);
      const groups = await recordDeliveries(context, trace, (groupIds) =>
        pageOf(groupIds.filter(isDescribed), paging, String),
      );
      return { ...trace, groups, gaps: gaps.slice(0, MAX_GAPS).map(describeGap) };
    },
  }),
  'record/copy': query({
    summary:
      'Returns all bytes of a record for `records/send`, without the headers that apply only to the original.',
    input: addressInput,
    output: z.object({ ...contentOf(bytesOutput), omittedHeaders: z.array(z.string()) }),
    async handle(address, context) {
      const { key, value, headers } = (await recordAt(context, address)).record;
      const sizeBytes = [{ key, value }, ...headers].reduce(
        (sum, each) => sum + (each.key?.length ?? 0) + (each.value?.length ?? 0),
        0,
      );
      if (sizeBytes > MAX_COPY_BYTES || headers.length > MAX_HEADERS)
        throw new HttpError(
          413,
          'MESSAGE_TOO_LARGE',
          `The record has ${sizeBytes} bytes and ${headers.length} headers. The limits for a copy are ${MAX_COPY_BYTES} and ${MAX_HEADERS}. Use tidemark message find --id and tidemark produce -i json.`,
        );
      const omittedHeaders = headers.filter((each) => !isCopiedHeader(each)).map((each) => each.key);
      return { key, value, headers: headers.filter(isCopiedHeader), omittedHeaders };
    },
  }),
  'records/send': action({
    summary: 'Writes one record with exactly these bytes.',
    input: z.object({ topic: nameInput, partition: z.int().min(0).optional(), ...contentOf(bytesInput) }),
    output: addressOutput,
    audit: ({ topic, partition, value }) => ({ topic, partition, valueBytes: value?.length ?? null }),
    handle: (record, context) => sendRecord(context, record),
  }),
};
