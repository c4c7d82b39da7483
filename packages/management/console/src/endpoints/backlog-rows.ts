// The summary of a group or queue, as lists and pages show it.

import { BACKLOG_CAUSE_TYPES, inspectBacklog, type Backlog } from '@tidemark/operations';
import * as z from 'zod';
import type { EndpointContext } from '../endpoint.ts';
import { attempt } from '../errors.ts';
import { errorOutput, int64Output, nameInput, offsetInput, pageOutput, pagingInput } from '../schemas.ts';

export const addressInput = z.object({ topic: nameInput, partition: z.int32().min(0), offset: offsetInput });
export const addressOutput = z.object({ topic: z.string(), partition: z.int(), offset: int64Output });

export const backlogSummary = z.object({
  groupId: z.string(),
  kind: z.enum(['consumer', 'queue', 'share']),
  memberCount: z.int(),
  lag: z.number().describe('The committed records that the group has not finished.'),
  isUpperBound: z.boolean(),
  oldestAgeMs: z.number().optional(),
  jobs: z
    .object({
      waiting: z.int(),
      delayed: z.int(),
      active: z.int(),
      retrying: z.int(),
      dead: z.int().optional(),
    })
    .optional(),
  waitingChildren: z.int().describe('The parents in flows whose children have not ended.'),
  causes: z.array(
    z.object({
      type: z.enum(BACKLOG_CAUSE_TYPES),
      title: z.string(),
      detail: z.string(),
      record: addressOutput.optional(),
      jobId: z.string().optional(),
      topic: z.string().optional(),
      transactionalId: z.string().optional(),
    }),
  ),
  gap: errorOutput.optional().describe('Why counts may be too low and causes may be missing.'),
});

export const summaryOf = (
  backlog: Backlog,
): Backlog & { readonly memberCount: number; readonly waitingChildren: number } => ({
  ...backlog,
  memberCount: backlog.group?.members.length ?? 0,
  waitingChildren: backlog.partitions.reduce((sum, { waitingChildren = 0 }) => sum + waitingChildren, 0),
});

export const backlogRow = z.object({
  name: z.string(),
  backlog: backlogSummary.optional(),
  error: errorOutput.optional(),
});
export const unreachableBrokers = z.array(z.object({ brokerId: z.int(), error: errorOutput }));

/** Pages are short, because each row takes several requests. */
export const backlogListInput = z.object({ ...pagingInput, pageSize: z.int().min(1).max(50).default(20) });
export const backlogListOutput = z.object({ ...pageOutput(backlogRow), unreachable: unreachableBrokers });

export const backlogRows = (context: EndpointContext, names: readonly string[]) =>
  Promise.all(
    names.map(async (name) => {
      const { value, error } = await attempt(inspectBacklog(context, name, context.clock.wallMs()));
      return { name, backlog: value && summaryOf(value), error };
    }),
  );
