// Finds the certificate authority whose expiry ends the connections of a listener first.

import { X509Certificate } from 'node:crypto';

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

function parse(pem = ''): X509Certificate[] {
  return (pem.match(PEM_CERTIFICATE) ?? []).flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      // TLS does not trust a malformed certificate, so its expiry does not matter.
      return [];
    }
  });
}

const byExpiry = (one: X509Certificate, other: X509Certificate): number =>
  Date.parse(one.validTo) - Date.parse(other.validTo);

/**
 * Considers the issuers of the keystore's certificate, and the last trusted authority to expire. The other
 * ones do not count, because a truststore often keeps authorities that have been replaced.
 */
export function firstExpiringAuthority(
  keystore: string | undefined,
  truststore: string | undefined,
): X509Certificate | undefined {
  const [own, ...intermediates] = parse(keystore);
  const trusted = parse(truststore).sort(byExpiry);
  const candidates = [...intermediates, ...trusted].sort(byExpiry);
  const chain = new Set(own === undefined ? [] : [own]);
  // The loop also visits the issuers that it adds, and ends at a root, which is its own issuer.
  for (const certificate of chain) {
    const issuer = candidates.findLast(
      (each) => certificate.checkIssued(each) && certificate.verify(each.publicKey),
    );
    if (issuer !== undefined) chain.add(issuer);
  }
  return [...chain, ...trusted.slice(-1)]
    .filter((each) => each.fingerprint256 !== own?.fingerprint256)
    .sort(byExpiry)[0];
}
