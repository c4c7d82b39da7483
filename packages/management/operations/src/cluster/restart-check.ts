// Checks which nodes can be stopped now, or waits until they can. It waits only for conditions that can
// change by themselves.
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { BrokersUnreachable } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { explainPartition } from '../partition-explanation/partition-explanation.ts';
import { hostLookup, MAX_TIMER_MS, TidemarkError } from '@tidemark/core';
import { restartRows, type RestartRow } from './restart-rules.ts';

const CHECK_EVERY_MS = 1_000;

export const nodesOf = ({ nodeId, hostNodeIds = [nodeId] }: RestartRow): readonly number[] => hostNodeIds;

export async function checkRestart(
  admin: Admin,
  timeoutMs: number,
  allowUnavailable: boolean,
): Promise<readonly RestartRow[]> {
  const { nodes } = await admin.cluster.describe({ timeoutMs });
  const statuses = await admin.topics.describePartitions([], { timeoutMs });
  const quorum = await admin.cluster.describeQuorum({ timeoutMs });
  const nodeIds = nodes.map(({ id }) => id);
  const impaired = (kind: string) =>
    nodes.filter(({ impairments }) => impairments.includes(kind)).map(({ id }) => id);
  return restartRows(nodeIds, statuses.map(explainPartition), quorum, allowUnavailable, hostLookup(nodes), {
    full: impaired('disk'),
    cut: impaired('link'),
  });
}

interface RestartWait {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  readonly onWaiting?: (reason: string) => void;
}

/**
 * Repeats `check` until all of its nodes can be restarted or waiting cannot help, and returns the last rows.
 * If `signal` or `timeoutMs` ends the wait, `awaited` is the remaining obstacle. `onWaiting` is called
 * whenever the obstacle changes.
 */
export async function awaitRestartable(
  check: () => Promise<readonly RestartRow[]>,
  { signal, timeoutMs, onWaiting }: RestartWait,
): Promise<{ readonly rows: readonly RestartRow[]; readonly awaited?: string }> {
  const ends = [signal, AbortSignal.timeout(Math.min(timeoutMs, MAX_TIMER_MS))];
  const aborted = Promise.race(ends.map((each) => once(each, 'abort'))).then(() => undefined);
  let rows: readonly RestartRow[] = [];
  let awaited = 'the cluster has not responded';
  for (let shown = ''; !ends.some((each) => each.aborted); shown = awaited) {
    const found = await Promise.race([check().catch(retriableError), aborted]);
    if (found === undefined) break;
    if (found instanceof TidemarkError) [rows, awaited] = [[], found.message];
    else {
      rows = found;
      const blocked = rows.filter((row) => !row.canRestart);
      if (blocked.length === 0 || blocked.some((row) => row.isPermanent)) return { rows };
      awaited = blocked
        .map((row) => `without node ${nodesOf(row).join()}, ${row.reasons.join('; ')}`)
        .join('; ');
    }
    if (awaited !== shown) onWaiting?.(awaited);
    await Promise.race([setTimeout(CHECK_EVERY_MS), aborted]);
  }
  return { rows, awaited };
}

/** A node may be restarting, so the next check tries again. Throws all other errors. */
function retriableError(error: unknown): TidemarkError {
  const isWrongAddress =
    error instanceof BrokersUnreachable && error.addresses.every(({ state }) => state === 'mismatch');
  if (error instanceof TidemarkError && error.retriable && !isWrongAddress) return error;
  throw error;
}
