// Implements `tidemark kubernetes reconcile`, the hook after an install, upgrade or rollback: makes the
// cluster match the release. Without `--wait`, Helm runs it while the pods are still starting or restarting.
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import {
  applyChanges,
  brokerOverview,
  parseManifest,
  restoreLeaders,
  setPasswords,
  unattendedChanges,
} from '@tidemark/operations';
import { responseTimeoutMs } from '../../broker-responses.ts';
import { withAdmin } from '../../cluster-access.ts';
import type { CommandContext } from '../../command-context.ts';
import { CommandFailure } from '../../exit.ts';
import { repeatUntilDone } from './hook.ts';
import { brokerIds, readRelease, type Release } from './release.ts';
import { readPasswords } from './secrets.ts';

interface Reconciliation {
  readonly context: CommandContext;
  readonly admin: Admin;
  readonly release: Release;
  readonly report: (line: string) => void;
  /** Changes that need `allowDataLoss`. They fail the hook only after all other steps. */
  readonly withheld: Set<string>;
}

export async function reconcileRelease(
  context: CommandContext,
  [file]: readonly string[],
): Promise<undefined> {
  const release = await readRelease(file!);
  const report = (line: string): void => void context.io.stderr.write(`${line}\n`);
  const withheld = new Set<string>();
  await withAdmin(context.cluster, async (admin) => {
    // Namespaces are defined before their users can log in.
    for (const step of [admitBrokers, unregisterBrokers, applyDefinitions, applyUsers]) {
      await repeatUntilDone(context, () => step({ context, admin, release, report, withheld }));
    }
  });
  if (withheld.size > 0) {
    throw new CommandFailure(
      `these topics keep their settings, because the changes can lose records:\n${[...withheld].join('\n')}`,
      {
        hint: 'upgrade with the current values in definitions, or with the names of the topics in allowDataLoss',
      },
    );
  }
  report('the cluster matches the release');
}

/** Waits for new brokers, and ends the drain of a scale-down that was abandoned. */
async function admitBrokers({
  context,
  admin,
  release,
  report,
}: Reconciliation): Promise<string | undefined> {
  const { rows } = await brokerOverview(admin, responseTimeoutMs(context.cluster));
  const known = rows.filter(({ state, replicaCount }) => state !== 'fenced' || replicaCount > 0);
  const missing = brokerIds(release).filter((id) => !known.some((row) => row.id === id));
  if (missing.length > 0) return `brokers ${missing.join(', ')} have not started`;
  for (const { id, drained } of (await admin.cluster.describe()).nodes) {
    if (!drained || id > release.brokers) continue;
    await restoreLeaders(admin, id);
    report(`broker ${id} is no longer drained`);
  }
  return undefined;
}

async function unregisterBrokers({
  context,
  admin,
  release,
  report,
}: Reconciliation): Promise<string | undefined> {
  const { rows } = await brokerOverview(admin, responseTimeoutMs(context.cluster));
  for (const { id, replicaCount } of rows
    .filter((row) => row.id > release.brokers)
    .sort((a, b) => b.id - a.id)) {
    if (replicaCount > 0) {
      throw new CommandFailure(
        `broker ${id} has ${replicaCount} replicas, but the release has only ${release.brokers} brokers`,
        {
          hint: `its volume is kept: upgrade with replicas=${id}, and then scale down with another upgrade`,
        },
      );
    }
    try {
      await admin.cluster.unregisterBroker(id);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (error.error === 'INVALID_REQUEST')
        return `broker ${id} cannot be unregistered yet: ${error.detail}`;
      if (error.error !== 'BROKER_ID_NOT_REGISTERED') throw error;
    }
    report(`unregistered broker ${id}`);
  }
  return undefined;
}

async function applyDefinitions({ admin, release, report, withheld }: Reconciliation): Promise<void> {
  const wanted = await parseManifest(JSON.stringify(release.definitions), 'definitions');
  const { changes, withheld: risks } = await unattendedChanges(admin, wanted, release);
  for (const risk of risks) withheld.add(risk);
  let applied = 0;
  await applyChanges(admin, changes, () => {
    const { kind, text } = changes[applied++]!;
    report(`${kind} ${text}`);
  });
}

async function applyUsers({ admin, release, report }: Reconciliation): Promise<void> {
  if (release.usersDirectory === undefined) return;
  const passwords = readPasswords(release.usersDirectory);
  await setPasswords(admin, passwords);
  report(`set the passwords of ${passwords.size} users`);
  if (!release.prune) return;
  for (const { user, mechanism } of await admin.security.describeCredentials()) {
    if (passwords.has(user)) continue;
    await admin.security.deleteCredential(user, mechanism);
    report(`deleted the ${mechanism} password of ${user}`);
  }
}
