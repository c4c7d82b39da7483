// Helpers for the Helm hooks `prepare` and `reconcile`, which change a cluster whose nodes may be starting or
// restarting.
import { setTimeout } from 'node:timers/promises';
import { TidemarkError } from '@tidemark/core';
import type { ScalingOptions } from '@tidemark/operations';
import { responseTimeoutMs } from '../../broker-responses.ts';
import type { CommandContext } from '../../command-context.ts';
import { parseBytes } from '../../output/quantity.ts';
import { printProgress } from '../partition/run-moves.ts';
import type { Release } from './release.ts';

const BACKOFF_MS = 500;

export const scalingOptions = (context: CommandContext, { throttle }: Release): ScalingOptions => ({
  signal: context.interruption.signal,
  brokerTimeoutMs: responseTimeoutMs(context.cluster),
  throttleBytesPerSecond: throttle === '' ? undefined : parseBytes(throttle, 'scaling.throttle'),
  onProgress: printProgress(context),
});

/**
 * Repeats `step` as long as it returns a string that describes what it is waiting for, or fails with a
 * retriable error. There is no timeout here, because the hook's Kubernetes Job has one.
 */
export async function repeatUntilDone(
  { io, interruption: { signal } }: CommandContext,
  step: () => Promise<string | undefined> | Promise<void>,
): Promise<void> {
  for (let shown = ''; ;) {
    const awaited = await step().catch((error: unknown) => {
      if (error instanceof TidemarkError && error.retriable) return error.message;
      throw error;
    });
    if (typeof awaited !== 'string') return;
    if (awaited !== shown) io.stderr.write(`waiting: ${awaited}\n`);
    shown = awaited;
    await setTimeout(BACKOFF_MS, undefined, { signal });
  }
}
