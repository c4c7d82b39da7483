// The transactions of producers.

import type { TransactionListing } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { measureBlockedOffsets, withinBrokerTimeout } from '@tidemark/operations';
import * as z from 'zod';
import { attempt } from '../errors.ts';
import { action, query } from '../endpoint.ts';
import { errorOutput, int64Output, nameInput, pageOf, pageOutput, pagingInput } from '../schemas.ts';

/** Limits the partitions that are shown for each transaction. */
const MAX_PARTITIONS = 10;

const identity = z.object({
  state: z.string().max(64),
  producerEpoch: z.int(),
  startTimestampMs: z.number(),
});

const details = identity.extend({
  producerId: int64Output,
  timeoutMs: z.number(),
  partitionCount: z.int(),
  partitions: z
    .array(
      z.object({
        topic: z.string(),
        partition: z.int(),
        blockedOffsets: z
          .number()
          .optional()
          .describe('From the first record of the transaction to the high watermark.'),
      }),
    )
    .describe(`The first ${MAX_PARTITIONS}.`),
});

const decision = z.object({
  transactionalId: nameInput,
  expected: identity.describe('As listed, so that a later transaction of the producer is left alone.'),
});

/**
 * Returns the start time as a sort key. Only unfinished transactions have a start time, so finished
 * transactions sort last.
 */
const startOf = ({ startTimestampMs }: TransactionListing): number =>
  startTimestampMs ?? Number.MAX_SAFE_INTEGER;

export const transactionEndpoints = {
  transactions: query({
    summary: 'Lists the transactional IDs, beginning with the oldest open transaction.',
    input: z.object(pagingInput),
    output: z.object({
      ...pageOutput(
        z.object({ transactionalId: z.string(), details: details.optional(), error: errorOutput.optional() }),
      ),
      incomplete: z.array(z.object({ brokerId: z.int(), error: errorOutput })),
      blockedError: errorOutput.optional().describe('Why blockedOffsets is missing.'),
    }),
    async handle(paging, context) {
      const { admin, brokerTimeoutMs: timeoutMs } = context;
      const { transactions, incomplete } = await admin.transactions.list({}, { timeoutMs });
      const sorted = transactions.toSorted((one, other) => startOf(one) - startOf(other));
      const page = pageOf(sorted, paging, ({ transactionalId }) => transactionalId);
      const described = await admin.transactions.describeListed(page.rows, { timeoutMs });
      const shown = described.map((each) =>
        each instanceof TidemarkError ? [] : each.partitions.slice(0, MAX_PARTITIONS),
      );
      const blocked = await attempt(
        withinBrokerTimeout(context, 'a leader', measureBlockedOffsets(admin, shown.flat())),
      );
      const rows = page.rows.map(({ transactionalId }, at) => {
        const info = described[at]!;
        if (info instanceof TidemarkError) return { transactionalId, error: info };
        const partitions = shown[at]!.map((each) => ({
          ...each,
          blockedOffsets: blocked.value?.(each, info.producerId),
        }));
        return { transactionalId, details: { ...info, partitions, partitionCount: info.partitions.length } };
      });
      return { ...page, rows, incomplete, blockedError: blocked.error };
    },
  }),
  'transactions/abort': action({
    summary: 'Aborts a transaction. Unless it is prepared, its producer is fenced.',
    input: decision,
    output: z.object({}),
    audit: (input) => input,
    handle: ({ transactionalId, expected }, { admin }) =>
      admin.transactions.abort(transactionalId, expected).then(() => ({})),
  }),
  'transactions/commit': action({
    summary: 'Commits a prepared transaction.',
    input: decision,
    output: z.object({}),
    audit: (input) => input,
    handle: ({ transactionalId, expected }, { admin }) =>
      admin.transactions.commit(transactionalId, expected).then(() => ({})),
  }),
};
