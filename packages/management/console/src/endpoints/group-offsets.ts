// Endpoints that change a group's offsets: seeking, skipping a record, and deleting offsets.

import { TidemarkError } from '@tidemark/core';
import {
  applyOffsetReset,
  deleteTopicOffsets,
  formatPartition,
  formatRecordAddress,
  planOffsetReset,
  skipGroupRecord,
  type OffsetSpec,
} from '@tidemark/operations';
import * as z from 'zod';
import { action, query } from '../endpoint.ts';
import { HttpError } from '../errors.ts';
import { int64Output, nameInput, offsetInput } from '../schemas.ts';
import { addressInput } from './backlog-rows.ts';

const MAX_PARTITIONS = 2_000;

const seekInput = z.object({
  name: nameInput,
  to: z.enum(['start', 'end', 'timestamp', 'offset']),
  value: offsetInput.optional().describe('The offset, or the time in ms since the Unix epoch.'),
  topic: nameInput.optional(),
  partition: z.int32().min(0).optional().describe('Applies only with a topic.'),
});

function specOf({ to, value }: z.output<typeof seekInput>): OffsetSpec {
  if (to === 'start' || to === 'end') return { kind: to };
  if (value === undefined)
    throw new HttpError(400, 'INVALID_REQUEST', `Give the ${to} in the parameter value.`);
  return to === 'offset' ? { kind: 'exact', offset: value } : { kind: 'timestamp', timestampMs: value };
}

export const groupOffsetEndpoints = {
  'group/seek-plan': query({
    summary: 'Resolves a position to the offsets at which a group would continue.',
    input: seekInput,
    output: z.object({
      forwardOnly: z.boolean(),
      rows: z.array(
        z.object({
          topic: z.string(),
          partition: z.int(),
          fromOffset: int64Output,
          toOffset: int64Output,
          change: z.number(),
        }),
      ),
    }),
    async handle(input, { admin }) {
      const { name, topic, partition } = input;
      const plan = await planOffsetReset(
        admin,
        name,
        specOf(input),
        topic === undefined ? [] : [{ topic, partition }],
      );
      if (plan.rows.length <= MAX_PARTITIONS) return plan;
      throw new HttpError(
        400,
        'INVALID_REQUEST',
        `The seek affects ${plan.rows.length} partitions, above the limit of ${MAX_PARTITIONS}. Select a topic, or use the command.`,
      );
    },
  }),
  'group/seek': action({
    summary: 'Moves a group to the offsets of a plan, also while it runs.',
    input: z.object({
      name: nameInput,
      forwardOnly: z.boolean(),
      offsets: z.array(addressInput).min(1).max(MAX_PARTITIONS),
    }),
    output: z.object({}),
    audit: ({ name, offsets }) => ({ name, offsets: offsets.map(formatRecordAddress) }),
    async handle({ name: groupId, forwardOnly, offsets: wanted }, { admin }) {
      const { type, members } = await admin.groups.describe(groupId);
      const outcomes = await applyOffsetReset(admin, {
        groupId,
        forwardOnly,
        wanted,
        isShare: type === 'share',
        hasMembers: members.length > 0,
      });
      const [first, ...others] = outcomes.filter(({ error }) => error !== undefined);
      if (first?.error === undefined) return {};
      throw new TidemarkError(
        first.error.error,
        `${others.length + 1} of ${outcomes.length} partitions were not moved. ${formatPartition(first)}: ${first.error.detail}`,
      );
    },
  }),
  'group/skip': action({
    summary: 'Skips one record or job. A share group can keep it as a dead letter.',
    input: z.object({ name: nameInput, record: addressInput, deadLetter: z.boolean().default(false) }),
    output: z.object({}),
    audit: (input) => input,
    handle: ({ name, record, deadLetter }, { admin }) =>
      (deadLetter ? admin.groups.deadLetter(name, record) : skipGroupRecord(admin, name, record)).then(
        () => ({}),
      ),
  }),
  'group/delete-offsets': action({
    summary: 'Deletes the offsets of a topic that a group no longer reads.',
    input: z.object({ name: nameInput, topic: nameInput }),
    output: z.object({}),
    audit: (input) => input,
    handle: ({ name, topic }, { admin }) => deleteTopicOffsets(admin, name, topic).then(() => ({})),
  }),
};
