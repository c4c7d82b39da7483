// RotateScramCredentials: replaces passwords with an overlap in which the old password stays valid. The
// server sends the salt and iteration count before the client proves its password (RFC 5802, section 3), so
// both credentials must share them.

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import { failure, type Failure } from '@tidemark/core';
import { previousScramCredential, scramKey, scramName, scramSecret, type AccessImage } from '../access.ts';
import { int64, signedVarint } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { validateCredential, scramResultBuilder, scramResult } from './alter-scram-credentials.ts';
import { defineCommand, commandResult } from './command.ts';

const DAY_MS = 86_400_000;
const MAX_OVERLAP_DAYS = 365;

/** A new password for a user, and how long the current one stays valid. */
const scramRotation = struct({
  ...scramName,
  ...scramSecret,
  /** In milliseconds. 0 revokes the old password at once. */
  overlapMs: signedVarint,
});
export type ScramRotation = CodecValue<typeof scramRotation>;

/** Errors: RESOURCE_NOT_FOUND, UNACCEPTABLE_CREDENTIAL, DUPLICATE_RESOURCE, INVALID_REQUEST. */
export const rotateScramCredentials = defineCommand({
  type: 'rotateScramCredentials',
  code: 22,
  fields: {
    rotations: listOf(scramRotation),
    /** Credentials whose previous password is revoked now. The current one stays valid. */
    discards: listOf(struct(scramName)),
    /** The requested broker's clock, in milliseconds since the Unix epoch. Overlaps start at this time. */
    wallMs: int64(),
  },
  /** Results of rotations, followed by those of discards. */
  response: { results: listOf(scramResult) },
  growth: () => 'existing',
  handle: ({ rotations, discards, wallMs }, { image: { access } }) => {
    const evaluate = scramResultBuilder([...rotations, ...discards]);
    const records: MetadataRecord[] = [];
    const replaced = rotations.map((rotation) =>
      evaluate(rotation, () => {
        const decided = rotated(rotation, access, wallMs);
        if ('error' in decided) return decided;
        records.push(...decided.records);
        return undefined;
      }),
    );
    const discarded = discards.map((name) =>
      evaluate(name, () => {
        const current = access.scram.get(scramKey(name));
        if (name.user === '' || current === undefined) {
          return failure('RESOURCE_NOT_FOUND', 'The credential does not exist.');
        }
        // Writing the credential again removes the previous one.
        if (access.previousScram.get(scramKey(name)) !== undefined) {
          records.push({ type: 'scramCredential', ...current });
        }
        return undefined;
      }),
    );
    return commandResult({ results: [...replaced, ...discarded] }, records);
  },
});

function rotated(
  { overlapMs, ...credential }: ScramRotation,
  access: AccessImage,
  wallMs: number,
): { readonly records: readonly MetadataRecord[] } | Failure {
  const { user, mechanism, salt, storedKey, iterations } = credential;
  const current = access.scram.get(scramKey(credential));
  if (user === '' || current === undefined) {
    return failure('RESOURCE_NOT_FOUND', 'The credential to rotate does not exist.');
  }
  const wrong = validateCredential(credential);
  if (wrong !== undefined) return wrong;
  if (overlapMs < 0 || overlapMs > MAX_OVERLAP_DAYS * DAY_MS) {
    const message = `The overlap is ${overlapMs} ms; it must be from 0 to ${MAX_OVERLAP_DAYS} days.`;
    return failure('INVALID_REQUEST', message);
  }
  if (iterations !== current.iterations || !areEqual(salt, current.salt)) {
    const message = 'The credential has changed: its salt or iteration count is different. Try again.';
    return failure('UNACCEPTABLE_CREDENTIAL', message);
  }
  const replacement: MetadataRecord = { type: 'scramCredential', ...credential };
  if (overlapMs === 0) return { records: [replacement] };
  // The new password equals the current one: the request was repeated, or changes the end of the overlap.
  // Keep the old password.
  const isSame = areEqual(storedKey, current.storedKey);
  const previous = isSame ? previousScramCredential(access, user, mechanism, wallMs) : current;
  if (previous === undefined) {
    return failure(
      'UNACCEPTABLE_CREDENTIAL',
      'The new password is the same as the current one. Choose a different password.',
    );
  }
  const expiresAtMs = wallMs + overlapMs;
  return { records: [replacement, { type: 'previousScramCredential', ...previous, expiresAtMs }] };
}

const areEqual = (a: Uint8Array, b: Uint8Array): boolean =>
  a.length === b.length && a.every((byte, at) => byte === b[at]);
