// Recurring and delayed records of all topics.

import type { ScheduleList } from '@tidemark/client/admin';
import {
  formatRecordAddress,
  requireRecurring,
  rescheduleRecurring,
  runRecurring,
  type RecordAddress,
} from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { HttpError } from '../errors.ts';
import { contentOutput, cutContent, LIST_BYTES } from '../payloads/payload.ts';
import {
  errorOutput,
  int64Output,
  nameInput,
  offsetInput,
  pageOf,
  pageOutput,
  pagingInput,
} from '../schemas.ts';

/** The maximum number of rows that `admin.schedules.listAll` returns. */
const MAX_ROWS = 1_000;

const partition = z.object({ topic: nameInput, partition: z.int32().min(0) });
const recurringId = partition.extend({ name: nameInput });
const delayedId = partition.extend({
  topicId: nameInput,
  offset: offsetInput,
  leaderEpoch: z.int32().optional(),
});
const timing = { cron: z.string(), timeZone: z.string() };
const owner = z.string().optional();

const listOutput = <Row extends z.ZodType>(row: Row) =>
  z.object({
    ...pageOutput(row),
    omitted: z.int().describe(`The matching rows after the first ${MAX_ROWS}. They are not part of total.`),
    incomplete: z.array(z.object({ brokerId: z.int(), error: errorOutput })),
  });

/**
 * Builds the response for one page. `first` contains the rows up to the end of the requested page, already
 * filtered by the brokers. `count` is the number of all matching rows.
 */
function listPage<Row>(
  first: readonly Row[],
  count: number,
  paging: { page: number; pageSize: number },
  { incomplete }: ScheduleList,
) {
  const total = Math.min(count, MAX_ROWS);
  return { ...pageOf(first, { ...paging, filter: '' }, String), total, omitted: count - total, incomplete };
}

const REASONS = {
  ALREADY_DELIVERED: 'has already been delivered',
  CANCELLED: 'was cancelled before',
  NOT_FOUND: 'does not exist',
  NOT_WAITING: 'has already been delivered or cancelled',
};

const notWaiting = (id: RecordAddress, outcome: keyof typeof REASONS): HttpError =>
  new HttpError(409, outcome, `The record ${formatRecordAddress(id)} ${REASONS[outcome]}.`);

export const scheduleEndpoints = {
  'schedules/recurring': query({
    summary: 'Lists the recurring records, paused ones first.',
    input: z.object(pagingInput),
    output: listOutput(
      recurringId.extend({
        ...timing,
        nextAtMs: z.number(),
        lastAtMs: z.number().optional(),
        pauseReason: z.string().optional(),
        owner,
      }),
    ),
    async handle({ filter, ...paging }, { admin, brokerTimeoutMs: timeoutMs }) {
      const maxRecurring = paging.page * paging.pageSize;
      const list = await admin.schedules.listAll({
        filter: filter.trim(),
        maxRecurring,
        maxWaiting: 0,
        timeoutMs,
      });
      return listPage(list.recurring, list.recurringCount, paging, list);
    },
  }),
  'schedules/recurring/content': query({
    summary: 'Returns the first bytes of a recurring record.',
    input: recurringId,
    output: z.object(contentOutput),
    handle: async (id, { admin }) => cutContent((await requireRecurring(admin, id)).content, LIST_BYTES),
  }),
  'schedules/recurring/change': action({
    summary: 'Changes the times of a recurring record. The user becomes its owner.',
    input: recurringId.extend({ cron: nameInput, timeZone: nameInput }),
    output: z.object({ nextAtMs: z.number() }),
    audit: (input) => input,
    handle: async ({ cron, timeZone, ...id }, { admin }) => ({
      nextAtMs: await rescheduleRecurring(admin, id, cron, timeZone),
    }),
  }),
  'schedules/recurring/run': action({
    summary: 'Writes an extra copy of a recurring record.',
    input: recurringId,
    output: z.object({ offset: int64Output }),
    audit: (input) => input,
    handle: async (id, context) => ({ offset: await runRecurring(context, id) }),
  }),
  'schedules/recurring/cancel': action({
    summary: 'Removes a recurring record.',
    input: recurringId,
    output: z.object({ isChanged: z.boolean() }),
    audit: (input) => input,
    handle: async (id, { admin }) => ({
      isChanged: (await admin.schedules.cancelRecurring(id, id.name)) === 'CANCELLED',
    }),
  }),
  'schedules/delayed': query({
    summary: 'Lists the delayed records by their due time.',
    input: z.object(pagingInput),
    output: listOutput(
      delayedId.extend({ offset: int64Output, deliverAtMs: z.number(), sizeBytes: z.int(), owner }),
    ),
    async handle({ filter, ...paging }, { admin, brokerTimeoutMs: timeoutMs }) {
      const maxWaiting = paging.page * paging.pageSize;
      const list = await admin.schedules.listAll({
        filter: filter.trim(),
        maxRecurring: 0,
        maxWaiting,
        timeoutMs,
      });
      return listPage(list.waiting, list.waitingCount, paging, list);
    },
  }),
  'schedules/delayed/content': query({
    summary: 'Returns the first bytes of a delayed record.',
    input: delayedId,
    output: z.object(contentOutput),
    async handle(id, { admin }) {
      const [found] = await admin.schedules.list(id, {
        fromOffset: id.offset,
        maxCount: 1,
        includeContent: true,
      });
      if (found?.offset !== id.offset) throw notWaiting(id, 'NOT_WAITING');
      return cutContent(found.content!, LIST_BYTES);
    },
  }),
  'schedules/delayed/move': action({
    summary: 'Changes when a delayed record is delivered.',
    input: delayedId.extend({ deliverAtMs: z.int().min(0).optional().describe('Default: now.') }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ deliverAtMs, ...id }, { admin, clock }) {
      const outcome = await admin.schedules.reschedule(id, deliverAtMs ?? clock.wallMs());
      if (outcome !== 'RESCHEDULED') throw notWaiting(id, outcome);
      return {};
    },
  }),
  'schedules/delayed/cancel': action({
    summary: 'Prevents the delivery of a delayed record.',
    input: delayedId,
    output: z.object({}),
    audit: (input) => input,
    async handle(id, { admin }) {
      const outcome = await admin.schedules.cancel(id);
      if (outcome !== 'CANCELLED') throw notWaiting(id, outcome);
      return {};
    },
  }),
};
