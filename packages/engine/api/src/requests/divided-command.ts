// Turns a request with many independent entries into several commands for the controller. A command is
// decided, and applied by every node, in one turn of the event loop, so it must be small.
//
// Contract: the commands are committed one after the other. If one fails as a whole, the later ones are not
// sent, and their entries get the same error.

import type { ControllerCommand, ResponseTo } from '@tidemark/controller';
import { failure, isFailure, type Failure } from '@tidemark/core';
import type { ApiCall } from '../request.ts';
import { longWork } from '../scheduling.ts';
import { submitToController } from './controller-submit.ts';
import type { QuorumContext } from './quorum/quorum-context.ts';
import { requestTimeoutOf } from './request-timeout.ts';

/** The weight at which a command is full. A weight of 1 stands for a record such as an ACL or a setting. */
export const COMMAND_WEIGHT = 500;

/** The weight of creating or deleting a topic, without its settings. */
export const topicWeight = (partitionCount: number): number => 2 + Math.max(0, partitionCount) / 2;

export interface Division<Entry, Command extends ControllerCommand, Result> {
  /** Entries with the same key stay in one command, so that the controller finds the conflict. */
  readonly key?: (entry: Entry) => string;
  /** The default is 1. */
  readonly weight?: (entry: Entry) => number;
  /** The entries are in the order of the request. */
  readonly command: (entries: readonly Entry[]) => Command;
  readonly results: (response: ResponseTo<Command>) => readonly Result[];
  /** The time for all commands together. */
  readonly timeoutMs?: number;
}

/** Further entries with one key are not sent, because their command could grow without limit. */
const MAX_SAME_KEY = 4;

const REPEATED = failure('INVALID_REQUEST', 'The request contains this entry more than once.');
const NOT_SENT = failure(
  'REQUEST_TIMED_OUT',
  'the request has ended before this entry was reached; send it again',
);

/** Returns a result for each entry, in order. An entry that is already a failure is its own result. */
export async function submitDivided<Entry extends object, const Command extends ControllerCommand, Result>(
  context: Pick<QuorumContext, 'clock' | 'metadata' | 'scheduler'>,
  call: ApiCall,
  entries: readonly (Entry | Failure)[],
  { key, weight, command, results, timeoutMs = 0 }: Division<Entry, Command, Result>,
): Promise<readonly (Result | Failure)[]> {
  const { clock } = context;
  const deadlineMs = clock.monotonicMs() + requestTimeoutOf({ timeoutMs });
  const work = longWork(context, call.caller);
  const parts: { readonly indexes: number[]; weight: number }[] = [];
  const partsByKey = new Map<string | undefined, { readonly part: (typeof parts)[number]; count: number }>();
  const outcomes = await work.map(entries, (entry, at): Result | Failure => {
    if (isFailure(entry)) return entry;
    const [entryKey, entryWeight] = [key?.(entry), weight?.(entry) ?? 1];
    const same = partsByKey.get(entryKey);
    if (same !== undefined && ++same.count > MAX_SAME_KEY) return REPEATED;
    let part = same?.part;
    if (part === undefined) {
      if ((parts.at(-1)?.weight ?? Infinity) + entryWeight > COMMAND_WEIGHT)
        parts.push({ indexes: [], weight: 0 });
      part = parts.at(-1)!;
      if (entryKey !== undefined) partsByKey.set(entryKey, { part, count: 1 });
    }
    part.indexes.push(at);
    part.weight += entryWeight;
    return NOT_SENT;
  });

  let failed: Failure | undefined;
  for (const [number, { indexes }] of parts.entries()) {
    if (number > 0) await work.pause();
    const leftMs = Math.ceil(deadlineMs - clock.monotonicMs());
    if (leftMs <= 0 || (number > 0 && call.isClosed)) break;
    const own = indexes.map((at) => entries[at] as Entry);
    const response = failed ?? (await submitToController(context, call, command(own), leftMs));
    if (isFailure(response)) failed = response;
    const decided = isFailure(response) ? own.map(() => response) : results(response);
    for (const [position, at] of indexes.entries()) outcomes[at] = decided[position]!;
  }
  return outcomes;
}
