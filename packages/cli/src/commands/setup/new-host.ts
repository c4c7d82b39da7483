// Implements `tidemark cluster add-host` and `replace-host`. They only write files in the cluster's folder.
// The other nodes learn of the new host when it starts, so they need no restart.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { LOCAL_PROFILE, setProfileBrokers } from '../../profiles/profile-file.ts';
import { openCertificateSource, type CertificateOptions } from './certificate-source.ts';
import {
  adminAddress,
  archive,
  composePath,
  createFiles,
  hostFolder,
  readAltNames,
  readComposeFiles,
  readSecrets,
  secretFiles,
  tlsFiles,
} from './cluster-folder.ts';
import type { ComposeFile, Host } from './compose-file.ts';
import { parseHostName } from './host-names.ts';
import { printNextSteps, startCommands } from './next-steps.ts';
import { requirePeerTrust } from './peer-trust.ts';
import { prometheusTargets } from './prometheus.ts';

const hostNames = (files: readonly ComposeFile[]): readonly string[] => files.map(({ host }) => host.name);

export async function addHost(
  context: CommandContext,
  [name]: readonly string[],
  options: CertificateOptions,
): Promise<undefined> {
  const files = readComposeFiles(options.dir);
  const last = files.at(-1)!;
  const host = {
    name: parseHostName(name!, hostNames(files)),
    nodeId: last.host.nodeId + 1,
    isController: false,
  };
  await writeHost(options, host, last, files);
  return printNextSteps(
    context,
    [host],
    [
      `Wrote ${hostFolder(host)} for broker ${host.nodeId}, with the settings of ${last.host.name}. Start it:`,
      startCommands([host], options.dir),
      'The controller then moves replicas to it. To follow that:',
      '  ./tidemark cluster health -w',
    ],
  );
}

export async function replaceHost(
  context: CommandContext,
  [oldName, newName]: readonly string[],
  options: CertificateOptions,
): Promise<undefined> {
  const files = readComposeFiles(options.dir);
  const old = files.find(({ host }) => [host.name, String(host.nodeId)].includes(oldName!.toLowerCase()));
  if (old === undefined) {
    throw usageFailure(
      `${oldName!} is not a host of the cluster`,
      `name one of ${hostNames(files).join(', ')}`,
    );
  }
  const host = { ...old.host, name: parseHostName(newName!, hostNames(files)) };
  const peers = files.filter((file) => file !== old);
  await writeHost(options, host, old, peers);
  // A node that later starts with a new disk finds the cluster only through the voters in its file.
  const hosts = files.map((file) => (file === old ? host : file.host));
  const updated = Object.fromEntries(
    host.isController ? peers.map((peer) => [composePath(peer.host), peer.withVoters(hosts)]) : [],
  );
  const archived = archive(options.dir, [hostFolder(old.host), ...Object.keys(updated)]);
  createFiles(options.dir, updated);
  return printNextSteps(
    context,
    [host],
    [
      `Wrote ${hostFolder(host)} for node ${host.nodeId}, and moved ${hostFolder(old.host)} to ${archived}.`,
      `Start the new host while ${old.host.name} is down. It copies its data from the other nodes:`,
      startCommands([host], options.dir),
    ],
  );
}

/**
 * Writes the new host's folder. The host inherits the settings and secrets of `model`, and the alternative
 * names in its certificate.
 */
async function writeHost(
  options: CertificateOptions,
  host: Host,
  model: ComposeFile,
  peers: readonly ComposeFile[],
): Promise<void> {
  const { dir } = options;
  const source = await openCertificateSource(options, model.principals('node.principals'));
  const identity = await source.node(host, readAltNames(dir, model.host));
  requirePeerTrust(options, peers, identity, source.trusted);
  const hosts = [...peers.map((peer) => peer.host), host].sort((a, b) => a.nodeId - b.nodeId);
  createFiles(dir, {
    [composePath(host)]: model.copyFor(host, hosts),
    ...tlsFiles(host, identity, source.trusted),
    ...secretFiles(host, readSecrets(dir, model.host)),
  });
  const targets = prometheusTargets(hosts);
  archive(dir, Object.keys(targets));
  createFiles(dir, targets);
  const profile = join(dir, LOCAL_PROFILE);
  if (existsSync(profile)) setProfileBrokers(profile, hosts.map(adminAddress));
}
