// Generates and sets the passwords of users.
import { randomBytes } from 'node:crypto';
import type { Admin } from '@tidemark/client/admin';
import { scramMechanisms } from '@tidemark/core';

export interface GeneratedPassword {
  readonly user: string;
  /** The password, which is stored for the mechanism SCRAM-SHA-256. */
  readonly password: string;
}

/**
 * Generates and stores a password for each user that has none. The caller must show every password passed to
 * `onStored`, even if a later user fails, because a password cannot be read back.
 */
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

/**
 * Sets the passwords of users for all mechanisms. Sessions with an unchanged password continue, and so does
 * the overlap of a rotation.
 */
export async function setPasswords(
  { security }: Admin,
  passwords: ReadonlyMap<string, string>,
): Promise<void> {
  for (const [user, password] of passwords) {
    const credentials = await security.describeCredentials([user]);
    for (const mechanism of scramMechanisms) {
      const current = credentials.find((each) => each.mechanism === mechanism);
      if (current === undefined) await security.upsertCredential({ user, password, mechanism });
      else {
        // A rotation keeps the salt, so the same password results in the same keys.
        const overlapMs = Math.max(0, (current.previousExpiresAtMs ?? 0) - Date.now());
        await security.rotatePassword({ user, password, mechanism, overlapMs });
      }
    }
  }
}
