// Implements `tidemark cluster health -w`: prints the cluster's health whenever it changes, until Ctrl-C. If
// the cluster does not respond, this is reported as a change, and the command continues.
import { setTimeout } from 'node:timers/promises';
import { TidemarkError } from '@tidemark/core';
import { healthWithDrained, type HealthWithDrained } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type CommandContext } from '../../command-context.ts';
import { exitCodes } from '../../exit.ts';
import { renderDocument } from '../../output/report.ts';
import { healthView } from './cluster-view.ts';

const POLL_INTERVAL_MS = 1_000;

interface Observation {
  /** Changes only if the visible state changes. */
  readonly key: string;
  readonly healthy: boolean;
  readonly document: object;
  readonly view: () => readonly string[];
}

function seen(health: HealthWithDrained): Observation {
  const { healthy, controllerId, reasons, notes, drainedBrokers, summary } = health;
  return {
    key: JSON.stringify([healthy, controllerId, reasons, notes, drainedBrokers, summary]),
    healthy,
    document: health,
    view: () => healthView(health, Date.now()),
  };
}

function pending(error: TidemarkError): Observation {
  return {
    key: 'no answer',
    healthy: false,
    document: { healthy: false, unreachable: error.message },
    view: () => [`HEALTH      no response\n${error.message}\n`],
  };
}

/** Returns the exit code for the last known state. */
export async function watchHealth(context: CommandContext, timeoutMs: number): Promise<number | undefined> {
  const { signal } = context.interruption;
  const format = context.output ?? 'table';
  const isText = format === 'table' || format === 'wide';
  return withAdmin(context.cluster, async (admin) => {
    let last: Observation | undefined;
    while (!signal.aborted) {
      const observation = await healthWithDrained(admin, timeoutMs).then(seen, (error: unknown) => {
        if (!(error instanceof TidemarkError)) throw error;
        return pending(error);
      });
      if (observation.key !== last?.key) {
        last = observation;
        const at = new Date().toISOString();
        const text = isText
          ? `--- ${at.slice(11, 19)} UTC\n${observation.view().join('\n')}`
          : renderDocument(format, { at, ...observation.document }, observation.view);
        if (!(await writeWithBackpressure(context.io.stdout, text))) break;
      }
      // Rejects when the signal is aborted, which then ends the loop.
      await setTimeout(POLL_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
    }
    return last === undefined || last.healthy ? undefined : exitCodes.unhealthy;
  });
}
