// The files with which all nodes of an empty cluster start, for `cluster init` and `cluster restore-hosts`.
// The administrator has a certificate instead of a password, because a password could only be stored later.
import { checkPrincipalPatterns } from '@tidemark/config';
import { usageFailure } from '../../exit.ts';
import { formatProfile, LOCAL_PROFILE } from '../../profiles/profile-file.ts';
import type { Identity } from './certificate-authority.ts';
import {
  certificatePrincipal,
  openCertificateSource,
  requirePrincipal,
  type CertificateOptions,
} from './certificate-source.ts';
import {
  adminAddress,
  adminFiles,
  composePath,
  secretFiles,
  tlsFiles,
  type Files,
} from './cluster-folder.ts';
import type { ComposeFile, Host } from './compose-file.ts';
import { parseHostName } from './host-names.ts';
import { prometheusTargets } from './prometheus.ts';

export interface NewClusterOptions extends CertificateOptions {
  readonly hosts: string;
  readonly image?: string;
  readonly nodePrincipals?: string;
}

/** What a host inherits from the template of a new cluster, or from a lost host. */
export interface HostModel {
  readonly file: ComposeFile;
  readonly secrets: Files;
  readonly altNames: readonly string[];
}

const MIN_HOSTS = 3;

const ADMIN_SETTINGS = {
  'security.protocol': 'SSL',
  'ssl.truststore.location': 'ca.pem',
  'ssl.keystore.location': 'admin.crt',
  'ssl.keystore.key.location': 'admin.key',
};

/**
 * Each host follows the model at its position, or else the last one. `issuedPrincipals` selects the subjects
 * of the nodes, unless the operator supplies the certificates.
 */
export async function newClusterFiles(
  options: NewClusterOptions,
  hosts: readonly Host[],
  models: readonly HostModel[],
  issuedPrincipals: string,
): Promise<Files> {
  const modelAt = (index: number): HostModel => models[index] ?? models.at(-1)!;
  const source = await openCertificateSource(options, issuedPrincipals);
  const admin = await source.admin();
  const nodes: Identity[] = [];
  for (const [index, host] of hosts.entries()) nodes.push(await source.node(host, modelAt(index).altNames));
  const nodePrincipals = chooseNodePrincipals(options, nodes, issuedPrincipals);
  for (const { file } of models) {
    if (options.image !== undefined) file.setImage(options.image);
    file.set('node.principals', nodePrincipals);
    // `User:superuser` is meant for the web console. This user cannot log in until the administrator gives it
    // a password.
    if (file.find('super.users') === undefined)
      file.set('super.users', `${certificatePrincipal(admin)};User:superuser`);
    requirePrincipal(admin, 'super.users', file.principals('super.users'));
  }
  const files: Record<string, string> = {
    ...source.files,
    ...adminFiles(admin),
    ...prometheusTargets(hosts),
    [LOCAL_PROFILE]: formatProfile({ brokers: hosts.map(adminAddress), config: ADMIN_SETTINGS }),
  };
  for (const [index, host] of hosts.entries()) {
    const { file, secrets } = modelAt(index);
    files[composePath(host)] = file.copyFor(host, hosts);
    Object.assign(files, tlsFiles(host, nodes[index]!, source.trusted), secretFiles(host, secrets));
  }
  return files;
}

export function parseHosts(text: string): readonly Host[] {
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
  { certificates, nodePrincipals }: NewClusterOptions,
  nodes: readonly Identity[],
  issuedPrincipals: string,
): string {
  const subjects = [...new Set(nodes.map(certificatePrincipal))].join(';');
  const accepted = nodePrincipals ?? (certificates === undefined ? issuedPrincipals : subjects);
  const problem = checkPrincipalPatterns(accepted);
  if (problem !== undefined) throw usageFailure(`--node-principals: ${problem.cause}`, problem.remedy);
  for (const node of nodes) requirePrincipal(node, 'node.principals', accepted);
  return accepted;
}
