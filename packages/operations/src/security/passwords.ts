// Generates the passwords of new users.
import { randomBytes } from 'node:crypto';
import type { Admin } from '@tidemark/client';

export interface GeneratedPassword {
  readonly user: string;
  /** For SCRAM-SHA-256. */
  readonly password: string;
}

/** Skips users that have a password. Show what `onStored` gets even if a later user fails: it cannot be read again. */
export async function generatePasswords(
  { security }: Admin,
  users: readonly string[],
  onStored: (generated: GeneratedPassword) => void,
): Promise<void> {
  for (const user of users) {
    if ((await security.describeCredentials([user])).length > 0) continue;
    const credential = { user, password: randomBytes(20).toString('hex') };
    await security.upsertCredential(credential);
    onStored(credential);
  }
}
