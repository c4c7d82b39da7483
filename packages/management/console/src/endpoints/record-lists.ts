// Browsing and searching. Each request does a limited amount of work, and says where the next one continues.

import { parseSelector } from '@tidemark/filter';
import {
  browseRecords,
  lookUpRecords,
  searchSelectors,
  type BrowseCursor,
  type OffsetSpec,
} from '@tidemark/operations';
import { JOB_ID_HEADER } from '@tidemark/record';
import * as z from 'zod';
import { query } from '../endpoint.ts';
import { HttpError } from '../errors.ts';
import { contentOutput, cutContent, LIST_BYTES } from '../payloads/payload.ts';
import { decodedSchema, formatSchema } from '../payloads/schema-registry.ts';
import { errorOutput, int64Output, nameInput, offsetInput } from '../schemas.ts';

const PAGE_RECORDS = 50;
/**
 * Limits the partitions that are browsed at once, because each partition needs a request and adds an offset
 * to the cursor in the URL.
 */
const MAX_PARTITIONS = 500;

const searchInput = z.string().min(1).max(1_000);
const cursorInput = z
  .string()
  .regex(/^\d{0,16}(\.\d{0,16})*$/, 'must be a cursor of a response')
  .transform((text) => text.split('.').map((each) => (each === '' ? undefined : Number(each))));
const edge = z.object({
  cursor: z
    .custom<BrowseCursor>()
    .transform((offsets) => offsets.join('.'))
    .pipe(z.string()),
  offsetCount: z.number().describe('The number of offsets beyond the cursor. There may be fewer records.'),
});
const row = z.object({
  topic: z.string(),
  partition: z.int(),
  offset: int64Output,
  timestampMs: z.number(),
  visibility: z
    .enum(['visible', 'aborted', 'unstable'])
    .describe('`unstable`: in or after an open transaction.'),
  content: z.object(contentOutput),
  decoded: z.object({ key: decodedSchema.optional(), value: decodedSchema.optional() }).optional(),
});

const browseInput = z.object({
  topic: nameInput,
  partition: z.int().min(0).optional(),
  offset: offsetInput.optional().describe('Where to begin in each partition. Default: the end.'),
  timestampMs: z.int().min(0).optional().describe('Instead of `offset`.'),
  direction: z.enum(['older', 'newer']).default('older'),
  cursor: cursorInput.optional().describe('Continues at an edge of an earlier page.'),
  since: cursorInput.optional().describe('Leaves out the records before this cursor.'),
  text: searchInput.optional().describe('Must occur in the key, the value or the value of a header.'),
  key: searchInput.optional(),
  jobId: searchInput.optional(),
  selector: searchInput.optional().describe('In the language of `share.filter.selector`.'),
  keyFormat: formatSchema.optional(),
  valueFormat: formatSchema.optional(),
});
type BrowseInput = z.output<typeof browseInput>;

function positionOf({ offset, timestampMs }: BrowseInput): OffsetSpec {
  if (offset !== undefined) return { kind: 'exact', offset };
  return timestampMs === undefined ? { kind: 'end' } : { kind: 'timestamp', timestampMs };
}

function selectorsOf({ key, jobId, selector }: BrowseInput): readonly string[] {
  // Validates the selector here, because no broker would see it if the offset range is empty.
  const parsed = parseSelector(selector ?? '');
  if (!parsed.ok) throw new HttpError(400, 'INVALID_REQUEST', parsed.message);
  return searchSelectors(key, jobId === undefined ? [] : [[JOB_ID_HEADER, jobId]], selector);
}

export const recordListEndpoints = {
  records: query({
    summary: 'Reads or searches one page of a topic, and returns the newest record first.',
    input: browseInput,
    output: z.object({
      records: z.array(row),
      older: edge,
      newer: edge,
      scannedOffsets: z.number(),
      unreadable: z.array(z.object({ partition: z.int(), error: errorOutput })),
    }),
    async handle(input, context) {
      const { keyFormat, valueFormat } = input;
      const page = await browseRecords(context, {
        ...input,
        from: positionOf(input),
        selectors: selectorsOf(input),
        maxRecords: PAGE_RECORDS,
        maxPartitions: MAX_PARTITIONS,
        keep: (record) => ({
          cut: cutContent(record, LIST_BYTES),
          key: keyFormat && record.key,
          value: valueFormat && record.value,
        }),
      });
      const decode = context.schemaRegistry.decoderFor(context.user.principal, LIST_BYTES);
      const records: z.input<typeof row>[] = [];
      for (const {
        content: { cut, key, value },
        ...record
      } of page.records) {
        context.signal.throwIfAborted();
        const decoded = {
          key: key ? await decode(key, keyFormat!) : undefined,
          value: value ? await decode(value, valueFormat!) : undefined,
        };
        records.push({ ...record, content: cut, decoded });
      }
      return { ...page, records };
    },
  }),
  'records/find': query({
    summary: 'Finds the newest records with a key or job ID, in one topic or in the next few of all topics.',
    input: z.object({
      keyOrJobId: searchInput,
      topic: nameInput.optional(),
      after: nameInput.optional().describe('The last topic of the previous response.'),
    }),
    output: z.object({
      topics: z.array(
        z.object({
          topic: z.string(),
          records: z.array(row),
          isPartial: z.boolean().describe('Older records were not searched.'),
          hasDelayedJob: z.boolean(),
          error: errorOutput.optional(),
        }),
      ),
      remainingTopics: z.int(),
    }),
    handle: (input, context) =>
      lookUpRecords(context, { ...input, keep: (record) => cutContent(record, LIST_BYTES) }),
  }),
  'records/formats': query({
    summary: 'Lists the formats that can be decoded. There are none without a schema registry.',
    input: z.object({}),
    output: z.object({ formats: z.array(formatSchema) }),
    handle: (_input, { schemaRegistry: { formats } }) => Promise.resolve({ formats }),
  }),
};
