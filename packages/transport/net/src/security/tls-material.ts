// Reads certificates and keys from PEM files and validates them as far as possible without a connection. The
// files can be read again while the process is running, so that certificates can be replaced.

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureVersion } from 'node:tls';

export interface TlsFiles {
  /**
   * File with this side's certificate chain and, unless `key` is set, the private key. Empty if there is no
   * certificate.
   */
  readonly keystore: string;
  readonly key: string;
  readonly keyPassword: string;
  /** File with the trusted authorities. If empty, Node's default authorities are trusted. */
  readonly truststore: string;
  readonly versions: readonly ('TLSv1.2' | 'TLSv1.3')[];
}

export interface TlsMaterial {
  readonly context: SecureContext;
  /** The inputs of `context`, because `tls.Server` does not accept a context. */
  readonly pem: {
    readonly cert: string | undefined;
    readonly key: string | undefined;
    readonly passphrase: string | undefined;
    readonly ca: string | undefined;
    readonly minVersion: SecureVersion;
    readonly maxVersion: SecureVersion;
  };
  /** This side's certificate, or undefined. */
  readonly certificate: X509Certificate | undefined;
}

/** A file is missing or has invalid content. The message contains the file and the problem. */
export class TlsMaterialError extends Error {
  override readonly name = 'TlsMaterialError';
}

const reasonOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause));

function read(file: string, what: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new TlsMaterialError(`${what} cannot be read: ${reasonOf(cause)}`, { cause });
  }
}

function block(pem: string, file: string, kind: RegExp, what: string): string {
  if (kind.test(pem)) return pem;
  throw new TlsMaterialError(
    `${file} has no ${what}: a PEM file must have a line "-----BEGIN ..." before it`,
  );
}

/** Throws `TlsMaterialError`. */
export function readTlsMaterial(files: TlsFiles): TlsMaterial {
  const store = files.keystore === '' ? undefined : read(files.keystore, 'the certificate');
  const keyFile = files.key === '' ? files.keystore : files.key;
  const key = store === undefined ? undefined : files.key === '' ? store : read(files.key, 'the private key');
  if (store !== undefined) block(store, files.keystore, /-----BEGIN CERTIFICATE-----/, 'certificate');
  if (key !== undefined) block(key, keyFile, /-----BEGIN [A-Z ]*PRIVATE KEY-----/, 'private key');
  const ca = files.truststore === '' ? undefined : read(files.truststore, 'the trusted authorities');
  if (ca !== undefined) block(ca, files.truststore, /-----BEGIN CERTIFICATE-----/, 'certificate');
  const [minVersion, maxVersion] = [
    files.versions.includes('TLSv1.2') ? 'TLSv1.2' : 'TLSv1.3',
    files.versions.includes('TLSv1.3') ? 'TLSv1.3' : 'TLSv1.2',
  ] as const;
  const passphrase = files.keyPassword === '' ? undefined : files.keyPassword;
  const pem = { cert: store, key, passphrase, ca, minVersion, maxVersion };
  try {
    const certificate = store === undefined ? undefined : new X509Certificate(store);
    return { context: createSecureContext(pem), pem, certificate };
  } catch (cause) {
    const named = [files.keystore, keyFile, files.truststore].filter((file) => file !== '');
    throw new TlsMaterialError(`${[...new Set(named)].join(', ')}: ${reasonOf(cause)}`, { cause });
  }
}

/**
 * Returns a certificate's subject in the format of RFC 2253, most specific attribute first:
 * `CN=node-1,O=Example`. Node returns one attribute per line in reverse order, with separators already
 * escaped.
 */
export function subjectOf(certificate: X509Certificate): string {
  // The declared type is string, but the value is undefined for a certificate without a subject.
  const subject = certificate.subject as string | undefined;
  return (subject ?? '')
    .split('\n')
    .filter((line) => line !== '')
    .reverse()
    .join(',');
}
