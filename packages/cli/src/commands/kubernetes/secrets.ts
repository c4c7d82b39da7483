// Reads the mounted Secrets of a release, and rejects content with which the cluster would not work.
import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { subjectOf } from '@tidemark/net';
import { usageFailure } from '../../exit.ts';
import { usageProblem } from '../setup/certificate-checks.ts';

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
  const problem = usageProblem(certificate, hosts);
  if (problem !== undefined) throw invalid(`has a certificate ${problem}`);
  return subjectOf(certificate);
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
