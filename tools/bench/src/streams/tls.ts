// TLS between the clients and Tidemark. One self-signed certificate identifies all brokers, and signs the
// certificates of the clients.
import { appendFile, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { requirePrograms } from '@tidemark/harness';
import { outputOf } from '../child.ts';
import type { StreamOptions } from './options.ts';

const OPENSSL_MS = 30_000;

// The harness gives each run its own temporary folder.
const keyStore = (): string => join(tmpdir(), 'keystore.pem');
const trustStore = (): string => join(tmpdir(), 'truststore.pem');

/** Returns the path of a PEM file with the key and the certificate. */
export async function createCertificate(): Promise<string> {
  requirePrograms('openssl');
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', keyStore()];
  const names = ['-subj', '/CN=bench', '-addext', 'subjectAltName=IP:127.0.0.1'];
  await outputOf('openssl', ['req', '-x509', ...key, ...names, '-out', trustStore()], OPENSSL_MS);
  await appendFile(keyStore(), await readFile(trustStore()));
  return keyStore();
}

export function brokerTlsSettings({ tls, identities }: StreamOptions): readonly string[] {
  if (!tls) return [];
  return [
    'listener.security.protocol.map=CLIENT:SSL,KAFKA:SSL',
    `ssl.keystore.location=${keyStore()}`,
    `ssl.truststore.location=${trustStore()}`,
    `ssl.client.auth=${identities ? 'required' : 'none'}`,
  ];
}

export const loadProgramTlsFlags = ({ tls, identities }: StreamOptions): readonly string[] =>
  tls ? [`-tls=${keyStore()}`, `-identities=${identities}`] : [];
