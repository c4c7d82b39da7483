// Implements `tidemark kubernetes prepare`, the hook before an install, upgrade or rollback. If it fails,
// Helm changes nothing. Only a scale-down needs a working cluster, so that an upgrade can repair a broken
// one.
import { existsSync } from 'node:fs';
import type { Admin } from '@tidemark/client/admin';
import {
  awaitRestartable,
  checkRestart,
  emptyBrokers,
  parseManifest,
  unattendedConflicts,
  undefinedOnError,
} from '@tidemark/operations';
import { responseTimeoutMs } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure, exitCodes, usageFailure } from '../../exit.ts';
import { repeatUntilDone, scalingOptions } from './hook.ts';
import { checkChange, checkRelease } from './release-checks.ts';
import { brokerIds, readRelease, type Release } from './release.ts';

export async function prepareRelease(
  context: CommandContext,
  [nextFile, installedFile]: readonly string[],
): Promise<undefined> {
  const next = await readRelease(nextFile!);
  await checkRelease(next, context.io);
  if (!existsSync(installedFile!)) return;
  const installed = await readRelease(installedFile!);
  checkChange(installed, next);
  if (next.isOffline) return;
  await withAdmin(context.cluster, async (admin) => {
    await requireApplicableDefinitions(context, admin, next);
    if (next.brokers < installed.brokers) {
      await repeatUntilDone(context, async () => {
        const { brokers } = await admin.cluster.describe();
        const leaving = brokers.map(({ id }) => id).filter((id) => id > next.brokers);
        await emptyBrokers(admin, leaving, scalingOptions(context, next));
      });
      context.io.stderr.write(`the brokers above ${next.brokers} have no replicas\n`);
    }
    if (next.requireHealthy && next.podChecksum !== installed.podChecksum) {
      await requireSafeRoll(context, admin, next);
    }
  });
}

/**
 * Throws if the release's topic or queue definitions conflict with the cluster. Without this early check,
 * `reconcile` would reject them only after Helm has replaced the pods.
 */
async function requireApplicableDefinitions(
  { io }: CommandContext,
  admin: Admin,
  release: Release,
): Promise<void> {
  const wanted = await parseManifest(JSON.stringify(release.definitions), 'definitions');
  if (wanted.topics.length + (wanted.queues?.length ?? 0) === 0) return;
  const conflicts = await undefinedOnError(unattendedConflicts(admin, wanted));
  if (conflicts === undefined) {
    io.stderr.write(
      'the cluster does not describe its topics; continuing, because the upgrade may repair it\n',
    );
  } else if (conflicts.length > 0) {
    throw usageFailure(
      `an upgrade cannot apply these definitions: ${conflicts.join('; ')}`,
      'nothing was changed; upgrade again when definitions has the values of the cluster',
    );
  }
}

/**
 * Waits until a rolling restart is safe, and throws otherwise. A StatefulSet replaces its pods from the
 * highest ordinal down, even while a lower pod is unavailable, and waits only when it reaches that pod. So
 * every node from the highest ordinal down to the first unavailable node must be restartable now.
 */
async function requireSafeRoll(context: CommandContext, admin: Admin, release: Release): Promise<void> {
  const { io, cluster, interruption } = context;
  if ((await undefinedOnError(admin.cluster.describeQuorum())) === undefined) {
    io.stderr.write('the cluster has no active controller; continuing, because the upgrade may repair it\n');
    return;
  }
  const check = async () => {
    const { brokers } = await admin.cluster.describe();
    const remaining = brokers.filter(({ id }) => id <= release.brokers);
    const lastFenced = Math.max(0, ...remaining.filter(({ fenced }) => fenced).map(({ id }) => id));
    const restarted = brokerIds(release).filter((id) => id >= lastFenced);
    // Only the controller with the highest ID is checked. If it can be stopped, each other controller can be
    // stopped too once it has restarted.
    if (release.node.hasSeparateControllers) restarted.push(Math.max(...release.node.voters));
    const rows = await checkRestart(admin, responseTimeoutMs(cluster), true);
    return rows.filter(({ nodeId }) => restarted.includes(nodeId));
  };
  const { awaited } = await awaitRestartable(check, {
    signal: interruption.signal,
    timeoutMs: cluster.timeoutMs,
  });
  if (awaited === undefined) return;
  throw new CommandFailure(`the pods cannot be restarted safely: ${awaited}`, {
    exitCode: exitCodes.unhealthy,
    hint: 'repair the cluster first (`tidemark cluster health`), or accept the downtime with requireHealthy=false',
  });
}
