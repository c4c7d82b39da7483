// Reads the mounted Secrets of a release, and rejects content with which the cluster would not work.
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { subjectOf } from '@tidemark/net';
import { usageFailure } from '../../exit.ts';

const CLIENT_AUTH_OID = '1.3.6.1.5.5.7.3.2';

/** Returns the subject of the nodes' certificate, which must be valid for `hosts`. */
export function readNodeSubject(directory: string, hosts: readonly string[]): string {
  const invalid = (problem: string) =>
    usageFailure(
      `the Secret in tls.secretName ${problem}`,
      'see docs/operations/kubernetes.md#tls-and-users',
    );
  const missing = ['tls.crt', 'tls.key', 'ca.crt'].find((key) => !existsSync(join(directory, key)));
  if (missing !== undefined) throw invalid(`has no ${missing}`);
  const certificate = new X509Certificate(readFileSync(join(directory, 'tls.crt')));
  const subject = subjectOf(certificate);
  if (subject === '') throw invalid('has a certificate without a subject; give it a common name');
  // Undefined if the certificate allows every usage.
  if ((certificate.keyUsage as string[] | undefined)?.includes(CLIENT_AUTH_OID) === false) {
    throw invalid(
      'has a certificate without the usage "client auth", which nodes need to connect to each other',
    );
  }
  const uncovered = hosts.find((host) => certificate.checkHost(host) === undefined);
  if (uncovered !== undefined) throw invalid(`has a certificate that is not valid for ${uncovered}`);
  return subject;
}

/** Kubernetes keeps its own files under names that start with two dots. */
export const secretKeys = (directory: string): readonly string[] =>
  readdirSync(directory).filter((name) => !name.startsWith('..'));

/** Returns the passwords by user, without a final line break. */
export function readPasswords(directory: string): ReadonlyMap<string, string> {
  return new Map(
    secretKeys(directory).map((user) => {
      const password = readFileSync(join(directory, user), 'utf8').replace(/\r?\n$/, '');
      if (password !== '') return [user, password];
      throw usageFailure(
        `the password of ${user} in auth.usersSecret is empty`,
        'set one, or remove the key',
      );
    }),
  );
}
