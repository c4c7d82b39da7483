// Finds the first certificate authority to expire among those that a listener's TLS connections depend on.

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
 * Returns the authority that expires first among the issuers of the keystore's certificate and the
 * longest-lived authority in the truststore. The rest of the truststore is ignored, because truststores often
 * keep authorities that have been replaced.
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
