// Creates a cluster's certificate authority, and issues certificates with it. All keys are ECDSA P-256, which
// browsers and all Kafka and gRPC clients accept. The X.509 library needs `reflect-metadata` to be loaded
// first.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

/** A certificate, followed by any intermediate certificates, and its private key. Both are PEM text. */
export interface Identity {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateRequest {
  readonly commonName: string;
  /** The host names and IP addresses of a server. A certificate without any can only identify a client. */
  readonly names: readonly string[];
  readonly days: number;
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3_650;

const generateKeys = () => webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);

/** The period begins a day ago, so that a host whose clock is behind accepts a new certificate. */
const validity = (days: number, limitMs = Infinity) => ({
  notBefore: new Date(Date.now() - DAY_MS),
  notAfter: new Date(Math.min(Date.now() + days * DAY_MS, limitMs)),
});

const toIdentity = (certificate: x509.X509Certificate, key: webcrypto.CryptoKey): Identity => ({
  certificate: `${certificate.toString('pem')}\n`,
  key: KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString(),
});

export async function createAuthority(): Promise<Identity> {
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    // Trust stores look authorities up by name, so those of two clusters need different names.
    name: `CN=Tidemark authority ${randomBytes(4).toString('hex')}`,
    keys,
    signingAlgorithm: ALGORITHM,
    ...validity(AUTHORITY_DAYS),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return toIdentity(certificate, keys.privateKey);
}

/** The certificate has a new key, and expires no later than the authority. */
export async function issueCertificate(
  authority: Identity,
  { commonName, names, days }: CertificateRequest,
): Promise<Identity> {
  const issuer = new x509.X509Certificate(authority.certificate);
  const issuerKey = createPrivateKey(authority.key).export({ type: 'pkcs8', format: 'der' });
  const keys = await generateKeys();
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const altNames = names.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const);
  const isServer = names.length > 0;
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${commonName}`,
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey('pkcs8', issuerKey, ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    ...validity(days, issuer.notAfter.getTime()),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(isServer ? [serverAuth, clientAuth] : [clientAuth]),
      ...(isServer ? [new x509.SubjectAlternativeNameExtension(altNames)] : []),
      // Strict verifiers, such as that of Python 3.13, require the key identifiers of RFC 5280.
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ],
  });
  return toIdentity(certificate, keys.privateKey);
}

/** Returns the host names and IP addresses in a certificate. */
export function certifiedNames(certificate: string): readonly string[] {
  const extension = new x509.X509Certificate(certificate).getExtension(x509.SubjectAlternativeNameExtension);
  return (extension?.names.items ?? []).flatMap(({ type, value }) =>
    type === 'dns' || type === 'ip' ? value : [],
  );
}
