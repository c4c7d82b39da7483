// Implements `tidemark cluster info`, `health`, `accept-time` and `unregister`.
import { TidemarkError } from '@tidemark/core';
import { healthWithDrained } from '@tidemark/operations';
import { withAdmin } from '../../cluster-access.ts';
import { writeWithBackpressure, type ClusterSettings, type CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, toCommandFailure } from '../../exit.ts';
import { renderDocument, renderFields } from '../../output/report.ts';
import { clusterView, healthView } from './cluster-view.ts';
import { watchHealth } from './health-watch.ts';

/**
 * Default timeout for status commands, in ms. Long enough for an election, which takes 1 to 2 s. `--timeout`
 * overrides it.
 */
const STATUS_TIMEOUT_MS = 5_000;

export function statusTimeoutMs({ patient, timeoutMs, dnsAllowanceMs = 0 }: ClusterSettings): number {
  return patient ? timeoutMs : STATUS_TIMEOUT_MS + dnsAllowanceMs;
}

export async function clusterInfo(context: CommandContext): Promise<undefined> {
  const timeoutMs = statusTimeoutMs(context.cluster);
  const cluster = await withAdmin(context.cluster, (admin) => admin.cluster.describe({ timeoutMs }));
  const { stale, ...data } = cluster;
  const document = stale === undefined ? data : { ...data, stale: stale.message };
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, (wide) => clusterView(cluster, wide)),
  );
  if (stale !== undefined) {
    context.io.stderr.write(
      `the quorum does not respond (${stale.message}), so this may be outdated; see \`tidemark quorum status\`\n`,
    );
  }
  return undefined;
}

/** An unreachable cluster also returns the exit code for unhealthy, so that probes need only one check. */
export async function clusterHealth(
  context: CommandContext,
  _args: readonly string[],
  { watch = false }: { readonly watch?: boolean },
): Promise<number | undefined> {
  const timeoutMs = statusTimeoutMs(context.cluster);
  if (watch) return watchHealth(context, timeoutMs);
  const health = await withAdmin(context.cluster, (admin) => healthWithDrained(admin, timeoutMs)).catch(
    (error: unknown) => {
      if (!(error instanceof TidemarkError)) throw error;
      throw new CommandFailure(`the cluster does not respond: ${error.message}`, {
        exitCode: exitCodes.unhealthy,
        hint: toCommandFailure(error).hint,
        cause: error,
      });
    },
  );
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', health, () => healthView(health, Date.now())),
  );
  return health.healthy ? undefined : exitCodes.unhealthy;
}

export async function acceptTime(context: CommandContext): Promise<undefined> {
  const document = await withAdmin(context.cluster, (admin) => admin.cluster.acceptTime());
  const { clusterTimeMs, skippedMs } = document;
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, () => [
      renderFields([
        ['cluster time', new Date(clusterTimeMs).toISOString()],
        ['accepted jump', skippedMs === 0 ? 'none' : `${Math.round(skippedMs / 1_000)} s`],
      ]),
    ]),
  );
  return undefined;
}

export async function unregisterBroker(
  context: CommandContext,
  _args: readonly string[],
  { id }: { readonly id: number },
): Promise<undefined> {
  await withAdmin(context.cluster, (admin) => admin.cluster.unregisterBroker(id));
  const document = { brokerId: id, status: 'unregistered' };
  await writeWithBackpressure(
    context.io.stdout,
    renderDocument(context.output ?? 'table', document, () => [
      renderFields([
        ['broker', id],
        ['status', 'unregistered'],
      ]),
    ]),
  );
  return undefined;
}
