// Checks of a release that need no cluster. They run before Helm changes anything, with the image that is
// about to be installed.
import { brokerConfigs, describeProblems, resolveConfig } from '@tidemark/config';
import { parseManifest } from '@tidemark/operations';
import type { CommandIo } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { COMMAND_VARIABLES } from '../server/server.ts';
import { nodeProperties, serviceHosts } from './node-settings.ts';
import { brokerIds, type Release } from './release.ts';
import { readNodeSubject, readPasswords, secretKeys } from './secrets.ts';

const SAMPLE_POD = { podIp: '192.0.2.1', hostIp: '192.0.2.2', rack: '', subject: 'CN=node' };

/** Throws if a node would not start, or if the definitions are malformed. */
export async function checkRelease(release: Release, { environment }: CommandIo): Promise<void> {
  const { node, usersDirectory, terminationGracePeriodSeconds: graceSeconds } = release;
  // A Secret may be missing yet, because a parent chart creates it after this hook.
  if (node.tlsDirectory !== undefined && secretKeys(node.tlsDirectory).length > 0) {
    readNodeSubject(node.tlsDirectory, serviceHosts(node, brokerIds(release)));
  }
  if (usersDirectory !== undefined) readPasswords(usersDirectory);
  for (const nodeId of [release.brokers, node.voters[0]!]) {
    const resolved = resolveConfig(brokerConfigs, {
      file: nodeProperties(node, { ...SAMPLE_POD, nodeId }),
      fileName: 'config',
      environment,
      ignoredVariables: COMMAND_VARIABLES,
      // Uses a placeholder, because secret files are mounted only in the nodes' pods, not in this hook.
      readSecretFile: () => 'secret',
    });
    if (!resolved.ok) throw usageFailure(describeProblems(resolved.problems));
    const shutdownMs = resolved.config.get('controlled.shutdown.timeout.ms');
    if (graceSeconds * 1_000 <= shutdownMs) {
      throw usageFailure(
        `terminationGracePeriodSeconds is ${graceSeconds}, but controlled.shutdown.timeout.ms is ${shutdownMs}`,
        'raise the grace period, so that a node is not killed while it hands over its partitions',
      );
    }
  }
  await parseManifest(JSON.stringify(release.definitions), 'definitions');
}

const RESTORE = 'restore the previous value; it is stored on the volumes';
const NEW_RELEASE = `${RESTORE}. Other controllers need a new cluster: install a release with another name`;
const REINSTALL =
  'all nodes must change at once: uninstall the release, which keeps the volumes, and install it with the new values';

const FIXED: readonly (readonly [name: string, valueOf: (release: Release) => unknown, hint: string])[] = [
  ['controllers.separate', ({ node }) => node.hasSeparateControllers, NEW_RELEASE],
  ['controllers.replicas', ({ node }) => node.voters.length, NEW_RELEASE],
  ['clusterId', ({ node }) => node.clusterId, RESTORE],
  ['the use of TLS', ({ node }) => (node.tlsDirectory === undefined ? 'off' : 'on'), REINSTALL],
  ['offline', ({ isOffline }) => isOffline, REINSTALL],
];

/** Throws for changes that cannot be rolled out one node at a time. */
export function checkChange(installed: Release, next: Release): void {
  for (const [name, valueOf, hint] of FIXED) {
    const [from, to] = [String(valueOf(installed)), String(valueOf(next))];
    if (from !== to) throw usageFailure(`an upgrade cannot change ${name} from ${from} to ${to}`, hint);
  }
}
