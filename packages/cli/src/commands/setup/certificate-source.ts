// Provides the certificates for the setup commands, from the cluster's authority or from the operator's
// files. The files of the operator and of the authority are checked before they are used.
import { randomBytes, X509Certificate } from 'node:crypto';
import { matchesPrincipal, parsePrincipals, userPrincipal } from '@tidemark/config';
import { subjectOf } from '@tidemark/net';
import { usageFailure } from '../../exit.ts';
import { createAuthority, issueCertificate, type Identity } from './certificate-authority.ts';
import { identityProblem } from './certificate-checks.ts';
import { readRequiredFile, type Files } from './cluster-folder.ts';
import type { Host } from './compose-file.ts';

export interface CertificateOptions {
  /** The cluster's folder. */
  readonly dir: string;
  /** The folder with the operator's own certificates. */
  readonly certificates?: string;
  readonly days: number;
  readonly newAuthority?: boolean;
}

export interface CertificateSource {
  /** The text of ca.pem. */
  readonly trusted: string;
  /**
   * The certificate authority's files to write to the cluster's folder. Empty if they were read from that
   * folder.
   */
  readonly files: Files;
  admin(): Promise<Identity>;
  node(host: Host, altNames: readonly string[]): Promise<Identity>;
}

/**
 * Matches the nodes' certificates from the cluster's authority, so a new host needs no change on the others.
 */
export const ISSUED_NODE_PRINCIPALS = 'User:CN=node-*';
const OWN_CERTIFICATES_HINT = 'see docs/operations/production.md#use-your-own-certificates';

/** Returns a replacement for `ISSUED_NODE_PRINCIPALS` that has no subject in common with any earlier one. */
export const newNodePrincipals = (): string => `User:CN=${randomBytes(4).toString('hex')}-node-*`;

/** The authority gives the nodes subjects that match `nodePrincipals`, if that is one of the values above. */
export async function openCertificateSource(
  options: CertificateOptions,
  nodePrincipals: string,
): Promise<CertificateSource> {
  const { dir, certificates, days, newAuthority = false } = options;
  if (certificates !== undefined) return suppliedCertificates(certificates);
  const read = (name: string) =>
    readRequiredFile(
      dir,
      name,
      'put the file back, or name a folder with your own certificates in --certificates',
    );
  const authority = newAuthority
    ? await createAuthority()
    : { certificate: read('ca.pem'), key: read('ca.key') };
  const issue = async (commonName: string, names: readonly string[]): Promise<Identity> => {
    const problem = identityProblem(authority, [], authority.certificate);
    if (problem === undefined) return issueCertificate(authority, { commonName, names, days });
    throw usageFailure(
      `ca.pem has a certificate ${problem}`,
      'restore ca.pem and ca.key, or see docs/operations/production.md#replace-the-authority',
    );
  };
  const prefix = /User:CN=([\da-f]{8}-node-)\*/.exec(nodePrincipals)?.[1] ?? 'node-';
  return {
    trusted: authority.certificate,
    files: newAuthority ? { 'ca.pem': authority.certificate, 'ca.key': authority.key } : {},
    admin: () => issue('admin', []),
    node: ({ nodeId, name }, altNames) => issue(`${prefix}${nodeId}`, [...new Set([name, ...altNames])]),
  };
}

function suppliedCertificates(folder: string): CertificateSource {
  const read = (name: string) => readRequiredFile(folder, name, OWN_CERTIFICATES_HINT);
  const trusted = read('ca.pem');
  if (trusted.includes('PRIVATE KEY')) {
    throw usageFailure(
      'ca.pem contains a private key',
      'remove it, because all hosts and clients get this file',
    );
  }
  const load = (name: string, hosts: readonly string[]): Promise<Identity> => {
    const identity = { certificate: read(`${name}.crt`), key: read(`${name}.key`) };
    const problem = identityProblem(identity, hosts, trusted);
    return problem === undefined
      ? Promise.resolve(identity)
      : Promise.reject(usageFailure(`${name}.crt has a certificate ${problem}`, OWN_CERTIFICATES_HINT));
  };
  return {
    trusted,
    files: { 'ca.pem': trusted },
    admin: () => load('admin', []),
    node: ({ name }) => load(name, [name]),
  };
}

export const certificatePrincipal = ({ certificate }: Identity): string =>
  userPrincipal(subjectOf(new X509Certificate(certificate)));

/** Throws unless `accepted`, which is the value of `setting`, includes the certificate's principal. */
export function requirePrincipal(identity: Identity, setting: string, accepted: string): void {
  const principal = certificatePrincipal(identity);
  if (matchesPrincipal(parsePrincipals(accepted), principal)) return;
  throw usageFailure(
    `the nodes would reject the certificate of ${principal}, because ${setting} is ${accepted}`,
    `use a certificate with such a subject; ${OWN_CERTIFICATES_HINT}`,
  );
}
