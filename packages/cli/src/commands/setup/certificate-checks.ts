// Finds the mistakes in a certificate that would otherwise appear as failed handshakes in a running cluster.
// A problem is worded to follow "a certificate".
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { subjectOf } from '@tidemark/net';
import type { Identity } from './certificate-authority.ts';

const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH_OID = '1.3.6.1.5.5.7.3.2';

/** Checks that the certificate can identify a client, and a server at each of `hosts`. */
export function usageProblem(certificate: X509Certificate, hosts: readonly string[]): string | undefined {
  if (subjectOf(certificate) === '') return 'without a subject; give it a common name';
  // The list is undefined if the certificate allows every usage.
  const lacks = (usage: string) => (certificate.keyUsage as string[] | undefined)?.includes(usage) === false;
  if (lacks(CLIENT_AUTH_OID)) return 'without the usage "client auth", which it needs to connect to a node';
  if (hosts.length > 0 && lacks(SERVER_AUTH_OID)) return 'without the usage "server auth"';
  const uncovered = hosts.find(
    (host) => (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) === undefined,
  );
  return uncovered === undefined ? undefined : `that is not valid for ${uncovered}`;
}

const parseCertificates = (pem: string): readonly X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (block) => new X509Certificate(block),
  );

const isSignedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

/** Returns the path from the first certificate in `chain` to a root in `trusted`, if there is one. */
export function certificationPath(chain: string, trusted: string): readonly X509Certificate[] | undefined {
  const authorities = parseCertificates(trusted);
  const [leaf, ...intermediates] = parseCertificates(chain);
  const path: X509Certificate[] = [];
  for (let next = leaf; next !== undefined;) {
    const current = next;
    path.push(current);
    if (authorities.includes(current) && isSignedBy(current, current)) return path;
    next = [...authorities, ...intermediates].find(
      (each) => !path.includes(each) && isSignedBy(current, each),
    );
  }
  return undefined;
}

/**
 * Like `usageProblem`, but also checks the private key, the chain and the validity dates. `trusted` is the
 * text of ca.pem.
 */
export function identityProblem(
  identity: Identity,
  hosts: readonly string[],
  trusted: string,
): string | undefined {
  if (identity.key.includes('ENCRYPTED')) return 'whose key is encrypted';
  try {
    const certificate = new X509Certificate(identity.certificate);
    if (!certificate.checkPrivateKey(createPrivateKey(identity.key))) return 'that does not match its key';
    const path = certificationPath(identity.certificate, trusted);
    if (path === undefined) return 'without a complete chain to a root certificate in ca.pem';
    const invalid = path.find(
      ({ validFrom, validTo }) => Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo),
    );
    return invalid === undefined
      ? usageProblem(certificate, hosts)
      : `that is not valid now: ${subjectOf(invalid)} is valid from ${invalid.validFrom} to ${invalid.validTo}`;
  } catch (error) {
    return `or key that is not in PEM format: ${(error as Error).message}`;
  }
}
