// Consumer groups and share groups, including those of queues.

import {
  formatPartition,
  formatPartitions,
  inspectBacklog,
  largestBacklogs,
  memberName,
  rebalanceText,
  type Backlog,
} from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { errorOutput, int64Output, nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';
import {
  backlogListInput,
  backlogListOutput,
  backlogRow,
  backlogRows,
  backlogSummary,
  summaryOf,
  unreachableBrokers,
} from './backlog-rows.ts';
import { groupOffsetEndpoints } from './group-offsets.ts';

/**
 * How many groups `groups/behind` inspects and returns. It inspects extra groups, because a backlog can turn
 * out to consist only of transaction markers or filtered records.
 */
const BEHIND = { candidates: 12, shown: 5 };
const MAX_TOPICS = 200;
const MAX_TEXT_LENGTH = 500;

const shortText = z
  .string()
  .overwrite((text) => (text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text));
const partition = z.object({
  topic: z.string(),
  partition: z.int(),
  committedOffset: int64Output.optional(),
  nextOffset: int64Output.optional(),
  highWatermark: int64Output.optional(),
  lag: z.number(),
  isUpperBound: z.boolean().optional(),
  oldestTimestampMs: z.number().optional(),
  owner: shortText.optional(),
  error: errorOutput.optional(),
});
const member = z.object({
  memberId: shortText,
  clientId: shortText,
  clientHost: z.string(),
  awaited: z.boolean(),
  assignment: shortText,
});

function detailsOf({ group, partitions }: Backlog, paging: Parameters<typeof pageOf>[1]) {
  const { members = [], rebalances = [] } = group ?? {};
  const names = new Map(members.map((each) => [each.memberId, memberName(each)]));
  const owners = new Map(
    members.flatMap((each) => each.partitions.map((held) => [formatPartition(held), memberName(each)])),
  );
  const shown = pageOf(members, paging, memberName);
  return {
    state: group?.state,
    topics: [...new Set(partitions.map(({ topic }) => topic))].slice(0, MAX_TOPICS),
    partitions: pageOf(
      partitions.map((each) => ({ ...each, owner: owners.get(formatPartition(each)) })),
      paging,
      formatPartition,
    ),
    members: {
      ...shown,
      rows: shown.rows.map((each) => ({ ...each, assignment: formatPartitions(each.partitions) })),
    },
    rebalances: rebalances.map((each) => ({ ...each, text: rebalanceText(each, names) })).reverse(),
  };
}

export const groupEndpoints = {
  groups: query({
    summary: 'Lists the groups with their lag and its causes.',
    input: backlogListInput,
    output: backlogListOutput,
    async handle(paging, context) {
      const { groups, incomplete } = await context.admin.groups.list([], {
        timeoutMs: context.brokerTimeoutMs,
      });
      const page = pageOf(
        groups.map(({ groupId }) => groupId),
        paging,
        String,
      );
      return { ...page, rows: await backlogRows(context, page.rows), unreachable: incomplete };
    },
  }),
  'groups/behind': query({
    summary: 'Lists the few groups and queues with the largest backlog.',
    input: z.object({}),
    output: z.object({ rows: z.array(backlogRow), unreachable: unreachableBrokers }),
    async handle(_, context) {
      const { groupIds, unreachable } = await largestBacklogs(context, BEHIND.candidates);
      const rows = (await backlogRows(context, groupIds))
        .filter(
          ({ backlog }) =>
            backlog?.lag !== 0 ||
            backlog.causes.length > 0 ||
            backlog.gap !== undefined ||
            (backlog.jobs?.dead ?? 0) > 0,
        )
        .sort((one, other) => (other.backlog?.lag ?? 0) - (one.backlog?.lag ?? 0));
      return { rows: rows.slice(0, BEHIND.shown), unreachable };
    },
  }),
  group: query({
    summary: 'Describes a group or queue, with one page of its partitions and members.',
    input: z.object({ name: nameInput, ...pagingInput }),
    output: backlogSummary.extend({
      state: z.string().optional().describe('Missing before the first member has joined.'),
      controls: z.object({ isPaused: z.boolean(), deadLetterTopic: z.string().optional() }).optional(),
      topics: z.array(z.string()),
      partitions: z.object(pageOutput(partition)),
      members: z.object(pageOutput(member)),
      rebalances: z.array(z.object({ timestampMs: z.number(), text: shortText })),
    }),
    async handle({ name, ...paging }, context) {
      const backlog = await inspectBacklog(context, name, context.clock.wallMs());
      return { ...summaryOf(backlog), ...detailsOf(backlog, paging) };
    },
  }),
  'group/delete': action({
    summary: 'Deletes a group without members, and its offsets.',
    input: z.object({ name: nameInput }),
    output: z.object({}),
    audit: (input) => input,
    async handle({ name }, { admin }) {
      await admin.groups.delete(name);
      return {};
    },
  }),
  ...groupOffsetEndpoints,
};
