// Creates test certificates: an authority and the certificates that it signs, as PEM files in a directory.
// Uses Node.js for the keys and node-forge for the certificates, so `openssl` is not needed.
import { generateKeyPairSync, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import forge from 'node-forge';

const DAY_MS = 86_400_000;

export interface CertificateSpec {
  readonly commonName: string;
  readonly organization?: string;
  /** Host names and IP addresses. */
  readonly names?: readonly string[];
  /** Create a separate key for this certificate, which takes a while. By default they share one. */
  readonly ownKey?: boolean;
  /** Days from now. May be negative. */
  readonly validFromDays?: number;
  readonly validToDays?: number;
}

/** Paths of PEM files. */
export interface Identity {
  readonly certificate: string;
  readonly key: string;
}

interface KeyPair {
  readonly publicKey: forge.pki.PublicKey;
  readonly pem: string;
}

function keyPair(): KeyPair {
  const pair = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const pem = pair.privateKey.export({ type: 'pkcs1', format: 'pem' }) as string;
  return {
    publicKey: forge.pki.publicKeyFromPem(pair.publicKey.export({ type: 'spki', format: 'pem' }) as string),
    pem,
  };
}

let serial = 1;

function certificate(key: KeyPair, spec: CertificateSpec): forge.pki.Certificate {
  const made = forge.pki.createCertificate();
  made.publicKey = key.publicKey;
  made.serialNumber = (serial++).toString(16).padStart(4, '0');
  made.validity.notBefore = new Date(Date.now() + (spec.validFromDays ?? -1) * DAY_MS);
  made.validity.notAfter = new Date(Date.now() + (spec.validToDays ?? 30) * DAY_MS);
  made.setSubject([
    { shortName: 'O', value: spec.organization ?? 'Test' },
    { shortName: 'CN', value: spec.commonName },
  ]);
  return made;
}

/**
 * Computes the signature with Node.js, because the RSA code of node-forge is written in JavaScript and is far
 * slower.
 */
function signCertificate(made: forge.pki.Certificate, key: KeyPair): void {
  made.signatureOid = forge.pki.oids['sha256WithRSAEncryption']!;
  made.siginfo.algorithmOid = made.signatureOid;
  const [signedPart] = forge.pki.certificateToAsn1(made).value as forge.asn1.Asn1[];
  const bytes = Buffer.from(forge.asn1.toDer(signedPart!).getBytes(), 'binary');
  made.signature = sign('sha256', bytes, key.pem).toString('binary');
}

export class Authority {
  readonly #folder: string;
  readonly #name: string;
  readonly #key = keyPair();
  #holdersKey: KeyPair | undefined;
  readonly #certificate: forge.pki.Certificate;
  /** Path of the PEM file. */
  readonly file: string;

  constructor(folder: string, name: string) {
    this.#folder = folder;
    this.#name = name;
    this.#certificate = certificate(this.#key, { commonName: name });
    this.#certificate.setIssuer(this.#certificate.subject.attributes);
    this.#certificate.setExtensions([
      { name: 'basicConstraints', cA: true, critical: true },
      { name: 'keyUsage', keyCertSign: true, cRLSign: true, critical: true },
    ]);
    signCertificate(this.#certificate, this.#key);
    this.file = join(folder, `${name}.pem`);
    writeFileSync(this.file, forge.pki.certificateToPem(this.#certificate));
  }

  /** `file`: base name of the files. Default: the common name. Replaces existing files. */
  issue(spec: CertificateSpec, file = spec.commonName): Identity {
    const key = spec.ownKey === true ? keyPair() : (this.#holdersKey ??= keyPair());
    const made = certificate(key, spec);
    made.setIssuer(this.#certificate.subject.attributes);
    made.setExtensions([
      { name: 'basicConstraints', cA: false },
      { name: 'keyUsage', digitalSignature: true, keyEncipherment: true, critical: true },
      { name: 'extKeyUsage', serverAuth: true, clientAuth: true },
      {
        name: 'subjectAltName',
        altNames: (spec.names ?? []).map((name) =>
          /^[\d.]+$/.test(name) ? { type: 7, ip: name } : { type: 2, value: name },
        ),
      },
    ]);
    signCertificate(made, this.#key);
    const identity = {
      certificate: join(this.#folder, `${this.#name}-${file}.crt`),
      key: join(this.#folder, `${this.#name}-${file}.key`),
    };
    writeFileSync(identity.certificate, forge.pki.certificateToPem(made));
    writeFileSync(identity.key, key.pem, { mode: 0o600 });
    return identity;
  }
}
