// Topics with their partitions and the groups that read them.

import { isInternalTopic } from '@tidemark/core';
import { summarizeTopics, type TopicSummary } from '@tidemark/operations';
import * as z from 'zod';
import { query, type EndpointContext } from '../endpoint.ts';
import { errorOutput, int64Output, nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

const groupRow = z.object({
  groupId: z.string(),
  type: z.string(),
  isQueue: z.boolean(),
  consumers: z.int(),
  lag: z.number().describe('-1 if unknown.'),
  isUpperBound: z.boolean(),
});

const topicRow = z.object({
  name: z.string(),
  topicId: z.string(),
  internal: z.boolean(),
  queue: z.string().optional().describe('The queue whose jobs or dead jobs it stores.'),
  accessMode: z.string().optional(),
  partitionCount: z.int(),
  replicationFactor: z.int(),
  leaderless: z.int(),
  underReplicated: z.int(),
  refusedWrites: z
    .object({ partitionCount: z.int(), cause: z.string() })
    .optional()
    .describe('Set if partitions with a leader refuse writes with acks=all.'),
  isComplete: z.boolean().describe('All leaders have responded. Otherwise, sizeBytes and offsets are -1.'),
  sizeBytes: z.number().describe('Of all replicas, without the object store.'),
  remoteBytes: z.number().describe('In the object store, as far as the leaders have responded.'),
  offsets: z.number().describe('An upper bound for the number of records.'),
  groupCount: z.int(),
  consumers: z.int(),
  slowest: groupRow.optional().describe('The group with the largest lag.'),
  error: errorOutput.optional(),
});

const partitionRow = z.object({
  partition: z.int(),
  leaderId: z.int(),
  replicas: z.array(z.int()),
  inSyncReplicas: z.array(z.int()),
  offlineReplicas: z.array(z.int()),
  logStartOffset: int64Output,
  highWatermark: int64Output,
  sizeBytes: z.number(),
  tiers: z
    .object({
      localStartOffset: int64Output,
      remoteEndOffset: int64Output,
      remoteBytes: z.number(),
      uploadLagBytes: z.number(),
      uploadLagMs: z.number(),
      uploadOverdue: z.boolean(),
    })
    .optional()
    .describe('Set if the topic is tiered.'),
  hold: z
    .object({ groupId: z.string(), heldBytes: z.number() })
    .optional()
    .describe('The share group that keeps the most bytes beyond the retention limits.'),
});

const brokerErrors = z.array(z.object({ brokerId: z.int(), error: errorOutput }));

const rowOf = ({ groups, ...topic }: TopicSummary) => ({
  ...topic,
  remoteBytes: topic.partitions.reduce((sum, { tiers }) => sum + (tiers?.remoteBytes ?? 0), 0),
  groupCount: groups.length,
  consumers: groups.reduce((sum, { consumers }) => sum + consumers, 0),
  slowest: groups[0],
});

async function summarize(context: EndpointContext, name: string) {
  const {
    topics: [topic],
    unreachable,
  } = await summarizeTopics(context, [name]);
  if (topic!.error !== undefined) throw topic!.error;
  return { topic: topic!, unreachable };
}

export const topicEndpoints = {
  topics: query({
    summary: 'Lists topics with their health, size, consumers and largest lag.',
    input: z.object({
      ...pagingInput,
      internal: z.boolean().default(false).describe('Include internal topics.'),
    }),
    output: z.object({ ...pageOutput(topicRow), unreachable: brokerErrors }),
    async handle({ internal, ...paging }, context) {
      const names = (await context.admin.topics.listNames()).filter(
        (name) => internal || !isInternalTopic(name),
      );
      const page = pageOf(names, paging, (name) => name);
      const { topics, unreachable } = await summarizeTopics(context, page.rows);
      return { ...page, rows: topics.map(rowOf), unreachable };
    },
  }),
  topic: query({
    summary: 'Describes one topic.',
    input: z.object({ name: nameInput }),
    output: z.object({ topic: topicRow, unreachable: brokerErrors }),
    async handle({ name }, context) {
      const { topic, unreachable } = await summarize(context, name);
      return { topic: rowOf(topic), unreachable };
    },
  }),
  'topic/partitions': query({
    summary: 'Lists the partitions of a topic. Offsets and sizes are -1 if the leader does not respond.',
    input: z.object({ name: nameInput, ...pagingInput }),
    output: z.object(pageOutput(partitionRow)),
    async handle({ name, ...paging }, context) {
      const { topic } = await summarize(context, name);
      const page = pageOf(topic.partitions, paging, ({ partition }) => String(partition));
      const rows = page.rows.map(({ retentionGroups, ...row }) => ({
        ...row,
        hold: retentionGroups
          .filter(({ heldBytes }) => heldBytes > 0)
          .sort((one, other) => other.heldBytes - one.heldBytes)[0],
      }));
      return { ...page, rows };
    },
  }),
  'topic/groups': query({
    summary: 'Lists the groups that read a topic, largest lag first.',
    input: z.object({ name: nameInput, ...pagingInput }),
    output: z.object({ ...pageOutput(groupRow), unreachable: brokerErrors }),
    async handle({ name, ...paging }, context) {
      const { topic, unreachable } = await summarize(context, name);
      return { ...pageOf(topic.groups, paging, ({ groupId }) => groupId), unreachable };
    },
  }),
};
