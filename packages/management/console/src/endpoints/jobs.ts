// One job of a queue by its ID, and what the event log says about the jobs that have ended.

import { stringifyExactly } from '@tidemark/client/exact-json';
import { encodeUtf8 } from '@tidemark/core';
import { keyBlockOf, requireQueue, searchJob } from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { HttpError } from '../errors.ts';
import {
  contentOutput,
  cutContent,
  cutPayload,
  DETAIL_BYTES,
  LIST_BYTES,
  payloadSchema,
  type Payload,
} from '../payloads/payload.ts';
import { nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';
import { addressOutput } from './backlog-rows.ts';

const CHILD_STATES = ['dead', 'pending', 'cancelled', 'completed'] as const;
const PAGE_JOBS = 25;
const PAGE_BYTES = 1024 * 1024;

const idInput = z.string().min(1).max(256);
const jobInput = z.object({ name: nameInput, id: idInput });
export const jobReference = z.object({ queue: z.string(), id: z.string() });
const timeMs = z.number().optional();
const state = z.enum([
  'waiting',
  'delayed',
  'waiting-children',
  'active',
  'retrying',
  'dead',
  'completed',
  'cancelled',
]);

export const workerOutput = z
  .object({ memberId: z.string(), clientId: z.string().optional(), host: z.string().optional() })
  .optional();

const failure = z.object({
  attempt: z.int(),
  error: z.string(),
  stack: z.string().optional(),
  worker: z.string(),
  startedMs: timeMs,
  failedMs: z.number(),
});

const job = z.object({
  ...contentOutput,
  id: z.string(),
  revision: z.number(),
  name: z.string().optional(),
  state,
  record: addressOutput
    .extend({ topicId: z.string(), leaderEpoch: z.number() })
    .describe('For a dead job, its dead letter.'),
  topic: z.string().describe('The queue, or the bound topic to which the job was sent.'),
  attempts: z.int(),
  worker: workerOutput,
  completedBy: z.string().optional(),
  cancelReason: z.string().optional(),
  lastError: z.string().optional(),
  blockedBy: z.string().optional(),
  addedMs: timeMs,
  dueMs: timeMs,
  startedMs: timeMs,
  finishedMs: timeMs,
  keyBlock: z
    .object({ by: z.object({ id: z.string(), state }).optional() })
    .optional()
    .describe('Set if the job waits for an earlier one with its key.'),
  parent: jobReference.optional(),
  children: z
    .object({
      total: z.int(),
      ended: z.int(),
      waitingFor: z.array(
        jobReference.extend({
          state: state.optional(),
          lastError: z.string().optional(),
          progress: payloadSchema,
        }),
      ),
    })
    .optional(),
  result: payloadSchema,
  progress: payloadSchema,
  failures: z.array(failure),
  logs: z.array(z.object({ attempt: z.int(), timeMs: z.number(), line: z.string() })),
});

const completedJob = z.object({
  id: z.string(),
  name: z.string().optional(),
  result: payloadSchema,
  attempts: z.int(),
  completedBy: z.string(),
  startedMs: timeMs,
  finishedMs: z.number(),
  position: z.string(),
});

const jsonPayload = (value: unknown, maxBytes: number): Payload =>
  value === undefined ? null : cutPayload(encodeUtf8(stringifyExactly(value)), maxBytes);

const unchanged = (message: string): HttpError => new HttpError(409, 'INVALID_RECORD_STATE', message);

export const jobEndpoints = {
  job: query({
    summary:
      'Describes the job of a queue with an ID: the unfinished one, or else the one that has ended last.',
    input: jobInput,
    output: z.object({ job: job.optional() }),
    async handle({ name, id }, { admin }) {
      await requireQueue(admin, name);
      const found = await admin.queues.findJob(name, id);
      if (found === undefined) return {};
      return {
        job: {
          ...found,
          ...cutContent(found.record, DETAIL_BYTES),
          addedMs: found.addedAt?.getTime(),
          dueMs: found.dueAt?.getTime(),
          startedMs: found.startedAt?.getTime(),
          finishedMs: found.finishedAt?.getTime(),
          keyBlock: await keyBlockOf(admin, name, found),
          children: found.children && {
            ...found.children,
            waitingFor: found.children.waitingFor.map((child) => ({
              ...child,
              progress: jsonPayload(child.progress, LIST_BYTES),
            })),
          },
          result: jsonPayload(found.result, DETAIL_BYTES),
          progress: jsonPayload(found.progress, LIST_BYTES),
          failures: found.failures.map((each) => ({
            ...each,
            startedMs: each.startedAt?.getTime(),
            failedMs: each.at.getTime(),
          })),
          logs: found.logs.map((each) => ({ ...each, timeMs: each.at.getTime() })),
        },
      };
    },
  }),
  'job/children': query({
    summary:
      'Lists the children of a job in a flow: the dead ones, the other unfinished ones, and then those that have ended.',
    input: jobInput.extend(pagingInput),
    output: z.object(
      pageOutput(
        jobReference.extend({
          optional: z.boolean(),
          state: z.enum(CHILD_STATES),
          result: payloadSchema,
          reason: z.string().optional(),
        }),
      ),
    ),
    async handle({ name, id, ...paging }, { admin }) {
      await requireQueue(admin, name);
      const children = await admin.queues.listChildren(name, id);
      const sorted = CHILD_STATES.flatMap((wanted) => children.filter((child) => child.state === wanted));
      const page = pageOf(sorted, paging, (child) => child.id);
      return {
        ...page,
        rows: page.rows.map((child) => ({ ...child, result: jsonPayload(child.result, LIST_BYTES) })),
      };
    },
  }),
  'job/search': query({
    summary: 'Looks for a job with an ID in up to 100 queues.',
    input: z.object({ id: idInput }),
    output: z.object({
      found: z.array(z.object({ queue: z.string(), name: z.string().optional(), state })),
      skippedCount: z.int().describe('The queues that were not searched.'),
    }),
    async handle({ id }, { admin }) {
      const { found, skippedCount } = await searchJob(admin, id);
      return { found: found.map(({ queue, job: each }) => ({ ...each, queue })), skippedCount };
    },
  }),
  'job/run-now': action({
    summary: 'Ends the delay or the backoff of a job.',
    input: jobInput,
    output: z.object({}),
    audit: (input) => input,
    async handle({ name, id }, { admin }) {
      await requireQueue(admin, name);
      if (await admin.queues.runJobNow(name, id)) return {};
      throw unchanged('The job is neither delayed nor retrying any more.');
    },
  }),
  'job/cancel': action({
    summary: 'Cancels an unfinished job, also one that is running.',
    input: jobInput,
    output: z.object({}),
    audit: (input) => input,
    async handle({ name, id }, { admin }) {
      await requireQueue(admin, name);
      if ((await admin.queues.cancelJob(name, id)) === 'cancelled') return {};
      throw unchanged('The job has already ended.');
    },
  }),
  'queue/completed': query({
    summary:
      'Lists the completed jobs of a queue, the latest first, optionally after the one with a position.',
    input: z.object({ name: nameInput, after: z.string().max(64).optional() }),
    output: z.object({ jobs: z.array(completedJob), hasMore: z.boolean() }),
    async handle({ name, after }, { admin }) {
      const list = (limit: number, position: string | undefined) =>
        admin.queues.listCompletedJobs(name, {
          limit,
          maxBytes: PAGE_BYTES,
          after: position === undefined ? undefined : { position },
          newestFirst: true,
        });
      await requireQueue(admin, name);
      const listed = await list(PAGE_JOBS, after);
      const jobs = listed.map((each) => ({
        ...each,
        result: jsonPayload(each.result, LIST_BYTES),
        startedMs: each.startedAt?.getTime(),
        finishedMs: each.finishedAt.getTime(),
      }));
      return { jobs, hasMore: listed.length > 0 && (await list(1, listed.at(-1)!.position)).length > 0 };
    },
  }),
  'queue/activity': query({
    summary: 'Counts the completed jobs and the failed attempts of a queue in each minute of the last hour.',
    input: z.object({ name: nameInput }),
    output: z.object({
      minutes: z.array(
        z.object({ startMs: z.number(), completed: z.int(), failed: z.int(), isPartial: z.boolean() }),
      ),
    }),
    async handle({ name }, { admin }) {
      await requireQueue(admin, name);
      return { minutes: await admin.queues.recentActivity(name) };
    },
  }),
};
