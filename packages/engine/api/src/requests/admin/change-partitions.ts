// Submits elections and reassignments, which have the same form of response.

import {
  MAX_RECONCILED_PARTITIONS,
  type ControllerCommand,
  type TopicPartitionResult,
} from '@tidemark/controller';
import type { Failure } from '@tidemark/core';
import { failureDetail, type ElectLeadersResponse } from '@tidemark/messages';
import type { ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { COMMAND_WEIGHT, submitDivided } from '../divided-command.ts';
import { quorumError } from '../quorum/controller-hint.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';

/**
 * If a whole command fails, so does the request. Repeating it does not harm the partitions that have changed.
 * An entry for which `check` returns an error is not submitted.
 */
export async function changePartitions<Entry extends { readonly topic: string; readonly partition: number }>(
  context: QuorumContext,
  call: ApiCall,
  entries: readonly Entry[],
  timeoutMs: number,
  command: (
    part: readonly Entry[],
  ) => Extract<ControllerCommand, { type: 'electLeaders' | 'reassignPartitions' }>,
  check: (entry: Entry) => Failure | undefined = () => undefined,
): Promise<ElectLeadersResponse> {
  const checked = await longWork(context, call.caller).map(entries, (entry) => check(entry) ?? entry);
  const results = await submitDivided<Entry, ReturnType<typeof command>, TopicPartitionResult>(
    context,
    call,
    checked,
    {
      key: ({ topic, partition }) => `${topic}-${partition}`,
      weight: () => COMMAND_WEIGHT / MAX_RECONCILED_PARTITIONS,
      command,
      results: ({ partitions }) => partitions,
      timeoutMs,
    },
  );
  const failed = results.find(
    (result, at): result is Failure =>
      !('topic' in result) && result !== checked[at] && result.error !== 'INVALID_REQUEST',
  );
  if (failed !== undefined) return { error: quorumError(context, failed) };
  return {
    results: entries.map(({ topic, partition }, at) => {
      const result = results[at]!;
      return result.ok ? { topic, partition } : { topic, partition, error: failureDetail(result) };
    }),
  };
}
