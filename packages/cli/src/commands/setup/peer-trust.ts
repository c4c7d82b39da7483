// Checks that a node with a new certificate and the nodes that are already running will accept each other.
import { usageFailure } from '../../exit.ts';
import type { Identity } from './certificate-authority.ts';
import { certificationPath } from './certificate-checks.ts';
import { requirePrincipal, type CertificateOptions } from './certificate-source.ts';
import { readTlsFile } from './cluster-folder.ts';
import type { ComposeFile } from './compose-file.ts';

/** `trusted` is the ca.pem that the node gets with `identity`. */
export function requirePeerTrust(
  { dir, newAuthority = false }: CertificateOptions,
  peers: readonly ComposeFile[],
  identity: Identity,
  trusted: string,
): void {
  for (const peer of peers) requirePrincipal(identity, 'node.principals', peer.principals('node.principals'));
  if (newAuthority) return;
  const rejecting = peers.find(
    ({ host }) =>
      certificationPath(identity.certificate, readTlsFile(dir, host, 'ca.pem')) === undefined ||
      certificationPath(readTlsFile(dir, host, 'node.crt'), trusted) === undefined,
  );
  if (rejecting === undefined) return;
  throw usageFailure(
    `a node with the new files could not connect to ${rejecting.host.name}, because their authorities differ`,
    'use the same authority, or see docs/operations/production.md#replace-the-authority',
  );
}
