// Creates, extends, empties and deletes topics. Deletions name the ID of the topic, so brokers never apply
// them to a later topic with the same name.

import type { Admin, NewTopicSpec } from '@tidemark/client/admin';
import { awaitPartitionCount, planRecordDeletion } from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { HttpError } from '../errors.ts';
import { int64Output, nameInput, offsetInput } from '../schemas.ts';

const count = z.int32().min(1);

const newTopic = z.object({
  name: nameInput,
  partitions: count.optional(),
  replicationFactor: count.optional(),
  settings: z
    .array(
      z
        .string()
        .max(32_767)
        .regex(/^[^=]+=/, 'must have the form name=value'),
    )
    .max(100)
    .default([]),
});
const created = z.object({ partitionCount: z.int(), replicationFactor: z.int() });
const knownTopic = z.object({ name: nameInput, topicId: nameInput });

function specOf({ settings, ...topic }: z.output<typeof newTopic>): NewTopicSpec {
  const pairs = settings.map(
    (text) => [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)] as const,
  );
  return { ...topic, configs: Object.fromEntries(pairs) };
}

/**
 * Rejects with status 409 if the name now belongs to a topic with another ID. This gives a clear error, and
 * ensures that the audit log names the affected topic.
 */
async function requireSameTopic(admin: Admin, { name, topicId }: z.output<typeof knownTopic>): Promise<void> {
  const current = await admin.topics.describe(name);
  if (current.topicId === topicId) return;
  throw new HttpError(
    409,
    'INCONSISTENT_TOPIC_ID',
    `The topic ${name} was deleted and created again in the meantime. Nothing was changed. Check the new topic first.`,
  );
}

export const topicChangeEndpoints = {
  'topic/create/preview': query({
    summary: 'Validates a new topic, and fills in the defaults of the cluster.',
    input: newTopic,
    output: created,
    handle: (input, { admin }) => admin.topics.create(specOf(input), { validateOnly: true }),
  }),
  'topic/create': action({
    summary: 'Creates a topic.',
    input: newTopic,
    output: created,
    audit: (input) => input,
    async handle(input, context) {
      const topic = await context.admin.topics.create(specOf(input));
      await awaitPartitionCount(context, input.name, topic.partitionCount);
      return topic;
    },
  }),
  'topic/add-partitions': action({
    summary: 'Raises the number of partitions of a topic.',
    input: z.object({ name: nameInput, totalCount: count }),
    output: z.object({}),
    audit: (input) => input,
    async handle(input, context) {
      await context.admin.topics.createPartitions(input);
      await awaitPartitionCount(context, input.name, input.totalCount);
      return {};
    },
  }),
  'topic/empty/preview': query({
    summary: 'Returns the offsets before which topic/empty has to delete, and how many offsets that removes.',
    input: z.object({ name: nameInput }),
    output: z.object({
      offsets: z.number(),
      partitions: z.array(z.object({ partition: z.int(), beforeOffset: int64Output })),
    }),
    async handle({ name }, { admin }) {
      // Checks first that the topic exists, because `planRecordDeletion` could create a missing topic.
      await admin.topics.describe(name);
      const partitions = await planRecordDeletion(admin, [{ topic: name, partition: undefined }], {
        kind: 'end',
      });
      return { offsets: partitions.reduce((sum, { offsets }) => sum + offsets, 0), partitions };
    },
  }),
  'topic/empty': action({
    summary: 'Permanently deletes the records before the given offsets.',
    input: knownTopic.extend({
      partitions: z
        .array(z.strictObject({ partition: z.int32().min(0), beforeOffset: offsetInput }))
        .min(1)
        .max(10_000),
    }),
    output: z.object({}),
    audit: ({ partitions, ...topic }) => ({ ...topic, partitionCount: partitions.length }),
    async handle({ name, topicId, partitions }, { admin }) {
      await requireSameTopic(admin, { name, topicId });
      await admin.topics.deleteRecords(partitions.map((each) => ({ ...each, topic: name, topicId })));
      return {};
    },
  }),
  'topic/delete': action({
    summary: 'Permanently deletes a topic with its records.',
    input: knownTopic,
    output: z.object({}),
    audit: (input) => input,
    async handle(input, context) {
      await requireSameTopic(context.admin, input);
      await context.admin.topics.delete({ topicId: input.topicId });
      await awaitPartitionCount(context, input.name, 0);
      return {};
    },
  }),
};
