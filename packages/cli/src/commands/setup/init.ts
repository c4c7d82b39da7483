// Implements `tidemark cluster init`, which writes the files of a cluster that is secure from its first
// start. The administrator has a certificate instead of a password, because a password could only be stored
// later.
import { resolve } from 'node:path';
import { checkPrincipalPatterns } from '@tidemark/config';
import type { CommandContext } from '../../command-context.ts';
import { usageFailure } from '../../exit.ts';
import { formatProfile, LOCAL_PROFILE } from '../../profiles/profile-file.ts';
import type { Identity } from './certificate-authority.ts';
import {
  certificatePrincipal,
  ISSUED_NODE_PRINCIPALS,
  openCertificateSource,
  requirePrincipal,
  type CertificateOptions,
} from './certificate-source.ts';
import {
  adminAddress,
  adminFiles,
  composePath,
  createFiles,
  MOUNT_HINT,
  tlsFiles,
} from './cluster-folder.ts';
import { ComposeFile, type Host } from './compose-file.ts';
import { parseHostName, parseName } from './host-names.ts';
import { printNextSteps, startCommands } from './next-steps.ts';
import { scripts } from './scripts.ts';

interface InitOptions extends CertificateOptions {
  readonly hosts: string;
  readonly image: string;
  readonly altNames?: string;
  readonly nodePrincipals?: string;
}

const MIN_HOSTS = 3;

const ADMIN_SETTINGS = {
  'security.protocol': 'SSL',
  'ssl.truststore.location': 'ca.pem',
  'ssl.keystore.location': 'admin.crt',
  'ssl.keystore.key.location': 'admin.key',
};

export async function initCluster(
  context: CommandContext,
  _args: readonly string[],
  options: InitOptions,
): Promise<undefined> {
  const { dir, image } = options;
  const hosts = parseHosts(options.hosts);
  const altNames = options.altNames?.split(',').map(parseName) ?? [];
  if (!/^[a-z\d][\w./:@-]*\w$/i.test(image)) {
    throw usageFailure(`"${image}" is not the name of an image`, 'use a name such as tidemark:local');
  }
  // The image's working directory is its data directory. Files written there would be removed with the
  // container.
  if (resolve(dir) === context.io.environment['KAFKA_LOG_DIR']) {
    throw usageFailure(`${resolve(dir)} is the data directory of a node, not a folder of yours`, MOUNT_HINT);
  }

  const source = await openCertificateSource({ ...options, newAuthority: true });
  const admin = await source.admin();
  const nodes: Identity[] = [];
  for (const host of hosts) nodes.push(await source.node(host, altNames));
  const template = ComposeFile.create({
    image,
    nodePrincipals: chooseNodePrincipals(options, nodes),
    adminPrincipal: certificatePrincipal(admin),
  });
  requirePrincipal(admin, 'super.users', template.principals('super.users'));
  const files: Record<string, string> = {
    ...source.files,
    ...adminFiles(admin),
    ...scripts,
    [LOCAL_PROFILE]: formatProfile({ brokers: hosts.map(adminAddress), config: ADMIN_SETTINGS }),
  };
  for (const [index, host] of hosts.entries()) {
    files[composePath(host)] = template.copyFor(host, hosts);
    Object.assign(files, tlsFiles(host, nodes[index]!, source.trusted));
  }
  createFiles(dir, files);

  return printNextSteps(context, hosts, [
    `Wrote the files for ${hosts.length} hosts. Keep this folder private and back it up: its keys give full access.`,
    `Each host needs the image ${image}. Copy the folders and start the nodes:`,
    `${dir === '.' ? '' : `  cd ${dir}\n`}${startCommands(hosts)}`,
    'Then create the user of an application:',
    '  ./tidemark app create shop --produce orders --consume orders',
  ]);
}

function parseHosts(text: string): readonly Host[] {
  const names: string[] = [];
  for (const each of text.split(',')) names.push(parseHostName(each, names));
  if (names.length < MIN_HOSTS) {
    throw usageFailure(
      `a cluster needs ${MIN_HOSTS} hosts to survive the loss of one, but --hosts has ${names.length}`,
      'separate the hosts with commas; for a trial on this machine, run `tidemark dev`',
    );
  }
  // Four voters would tolerate no more failures than three.
  const voters = names.length < 5 ? 3 : 5;
  return names.map((name, index) => ({ name, nodeId: index + 1, isController: index < voters }));
}

/**
 * Returns the value of `node.principals`. An operator's own authority also issues certificates to other
 * parties, so with `--certificates` the default accepts only the subjects of these nodes.
 */
function chooseNodePrincipals(
  { certificates, nodePrincipals }: InitOptions,
  nodes: readonly Identity[],
): string {
  const subjects = [...new Set(nodes.map(certificatePrincipal))].join(';');
  const accepted = nodePrincipals ?? (certificates === undefined ? ISSUED_NODE_PRINCIPALS : subjects);
  const problem = checkPrincipalPatterns(accepted);
  if (problem !== undefined) throw usageFailure(`--node-principals: ${problem.cause}`, problem.remedy);
  for (const node of nodes) requirePrincipal(node, 'node.principals', accepted);
  return accepted;
}
