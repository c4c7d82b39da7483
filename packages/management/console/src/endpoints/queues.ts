// Queues, and the jobs and dead letters of all share groups.

import { jobStates } from '@tidemark/client/internal';
import { queueFlagsOf, queueOptionNames, type QueueFlagName } from '@tidemark/config';
import {
  changeQueueOptions,
  formatQueueFlags,
  groupScope,
  listGroupJobs,
  queueNames,
  requireQueue,
  setGroupPaused,
} from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { HttpError } from '../errors.ts';
import { cutPayload, LIST_BYTES, payloadSchema } from '../payloads/payload.ts';
import { nameInput, pageOf } from '../schemas.ts';
import {
  addressInput,
  addressOutput,
  backlogListInput,
  backlogListOutput,
  backlogRows,
} from './backlog-rows.ts';
import { jobReference, workerOutput } from './jobs.ts';

const job = z.object({
  id: z.string(),
  name: z.string().optional(),
  record: addressOutput.extend({ topicId: z.string(), leaderEpoch: z.number() }),
  origin: addressOutput.optional().describe('The original record of a dead letter.'),
  parent: jobReference.optional(),
  key: payloadSchema,
  value: payloadSchema,
  attempts: z.number(),
  worker: workerOutput,
  lastError: z.string().optional(),
  ageMs: z.number(),
  dueMs: z.number().optional(),
});

const optionText = z.string().max(1_000).describe('As in the flag of `tidemark queue alter`.');
const queueOptions = z.object(
  Object.fromEntries(queueOptionNames.flatMap(queueFlagsOf).map((name) => [name, optionText])) as Record<
    QueueFlagName,
    typeof optionText
  >,
);

export const queueEndpoints = {
  queues: query({
    summary: 'Lists the queues with their jobs in each state, and why they are behind.',
    input: backlogListInput,
    output: backlogListOutput,
    async handle(paging, context) {
      const page = pageOf([...(await queueNames(context.admin))], paging, String);
      return { ...page, rows: await backlogRows(context, page.rows), unreachable: [] };
    },
  }),
  'group/jobs': query({
    summary:
      'Lists the jobs of a queue or share group in one state, optionally after the job at a topic, partition and offset.',
    input: addressInput
      .partial()
      .extend({ name: nameInput, state: z.enum([...jobStates, 'waiting-children']) }),
    output: z.object({ jobs: z.array(job), hasMore: z.boolean(), offlinePartitions: z.int() }),
    async handle({ name, state, topic, partition = 0, offset = -1 }, context) {
      const page = await listGroupJobs(
        context,
        name,
        state,
        topic === undefined ? undefined : { topic, partition, offset },
      );
      const jobs = page.jobs.map((each) => ({
        ...each,
        key: cutPayload(each.record.key, LIST_BYTES),
        value: cutPayload(each.record.value, LIST_BYTES),
        lastError: each.lastError?.slice(0, LIST_BYTES),
        dueMs: each.dueAt?.getTime(),
      }));
      return { ...page, jobs };
    },
  }),
  'group/pause': action({
    summary: 'Pauses or resumes a queue or share group.',
    input: z.object({ name: nameInput, isPaused: z.boolean() }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ name, isPaused }, { admin }) {
      if ((await groupScope(admin, name)).kind === 'consumer')
        throw new HttpError(
          400,
          'INVALID_REQUEST',
          `${name} is a consumer group. To pause it, stop its consumers.`,
        );
      await setGroupPaused(admin, name, isPaused);
      return {};
    },
  }),
  queue: query({
    summary: 'Returns the ID and the options of a queue.',
    input: z.object({ name: nameInput }),
    output: z.object({
      id: z.string().describe('Differs from that of earlier queues with this name.'),
      options: queueOptions,
    }),
    async handle({ name }, { admin }) {
      const { id, options } = await requireQueue(admin, name, { allowStale: false });
      return { id, options: formatQueueFlags(options) };
    },
  }),
  'queue/alter': action({
    summary: 'Changes the given options of a queue.',
    input: z.object({ name: nameInput, options: queueOptions.partial() }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ name, options }, { admin }) {
      await changeQueueOptions(admin, name, options);
      return {};
    },
  }),
  'queue/delete': action({
    summary:
      'Deletes a queue with its bindings and all its jobs. With an ID, a newer queue with the same name stays.',
    input: z.object({ name: nameInput, id: z.string().max(64).optional() }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ name, id = '' }, { admin }) {
      await admin.queues.delete(name, { id });
      return {};
    },
  }),
  'queue/drain': action({
    summary: 'Removes the waiting and retrying jobs of a queue, and optionally the delayed ones.',
    input: z.object({ name: nameInput, delayed: z.boolean() }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ name, delayed }, { admin }) {
      await requireQueue(admin, name);
      await admin.queues.drain(name, { delayed });
      return {};
    },
  }),
  'group/close-dead-letters': action({
    summary:
      'Closes all dead letters of a queue or share group, or that of one record: it copies them to the queue, redelivers the original records, or discards them.',
    input: z.object({
      name: nameInput,
      mode: z.enum(['copy', 'redeliver', 'discard']),
      record: z
        .union([
          z.literal('all'),
          addressInput.extend({ topicId: z.string().max(64).optional(), leaderEpoch: z.int32().optional() }),
        ])
        .describe('A record in the dead-letter topic, or its original record.'),
    }),
    output: z.object({ count: z.int() }),
    audit: (input) => input,
    async handle({ name, mode, record }, { admin }) {
      if (mode === 'copy') await requireQueue(admin, name);
      const chosen = mode === 'copy' ? { mode, topic: name } : { mode };
      return admin.groups.closeDeadLetters(name, chosen, record === 'all' ? record : [record]);
    },
  }),
};
