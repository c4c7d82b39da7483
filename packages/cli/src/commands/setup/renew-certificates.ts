// Implements `tidemark cluster renew-certificates`. It needs no running cluster, so it also works after the
// certificates have expired. No file changes until all new certificates have passed their checks.
import { X509Certificate } from 'node:crypto';
import type { CommandContext } from '../../command-context.ts';
import { confirm } from '../confirmation.ts';
import { certifiedNames } from './certificate-authority.ts';
import { openCertificateSource, requirePrincipal, type CertificateOptions } from './certificate-source.ts';
import {
  adminFiles,
  archive,
  createFiles,
  readComposeFiles,
  readTlsFile,
  tlsFiles,
} from './cluster-folder.ts';
import { printNextSteps } from './next-steps.ts';
import { requirePeerTrust } from './peer-trust.ts';

export async function renewCertificates(
  context: CommandContext,
  _args: readonly string[],
  options: CertificateOptions,
): Promise<undefined> {
  const { dir, newAuthority = false } = options;
  const peers = readComposeFiles(dir);
  const hosts = peers.map(({ host }) => host);
  const source = await openCertificateSource(options, peers[0]!.principals('node.principals'));
  const admin = await source.admin();
  for (const peer of peers) requirePrincipal(admin, 'super.users', peer.principals('super.users'));
  const files = { ...source.files, ...adminFiles(admin) };
  const renewed = [admin];
  for (const host of hosts) {
    const identity = await source.node(host, certifiedNames(readTlsFile(dir, host, 'node.crt')));
    requirePeerTrust(options, peers, identity, source.trusted);
    Object.assign(files, tlsFiles(host, identity, source.trusted));
    renewed.push(identity);
  }
  if (newAuthority)
    await confirm(context, 'Replace the authority? Clients will need the new ca.pem to connect.');
  const archived = archive(dir, Object.keys(files));
  createFiles(dir, files);

  const expiryMs = Math.min(
    ...renewed.map(({ certificate }) => Date.parse(new X509Certificate(certificate).validTo)),
  );
  const day = new Date(expiryMs).toISOString().slice(0, 10);
  return printNextSteps(context, hosts, [
    `Renewed the certificates of ${hosts.length} hosts and the administrator until ${day}.`,
    `The old files are in ${archived}. Install the new ones, which restarts nothing:`,
    '  ./update-hosts.sh --certificates',
  ]);
}
