// AlterScramCredentials (KIP-554).

import { listOf, struct, type CodecValue } from '@tidemark/codec';
import { failure, scramKeyBytes, type Failure } from '@tidemark/core';
import { isValidName, MAX_NAME_LENGTH, tooManyEntriesFailure } from '../access-names.ts';
import {
  DECOY_CREDENTIAL_KEY,
  scramCredentialFields,
  scramKey,
  scramName,
  type ScramCredential,
  type ScramName,
} from '../access.ts';
import { resultCodec } from '../field-codecs.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { defineCommand, commandResult } from './command.ts';

/**
 * Kafka's limits (ScramMechanism). Fewer iterations make stolen credentials easy to crack. More would allow
 * denial-of-service attacks through logins.
 */
const MIN_ITERATIONS = 4096;
const MAX_ITERATIONS = 16384;

const MIN_SALT_BYTES = 16;
const MAX_SALT_BYTES = 128;
/** Limited because all nodes keep the credentials in memory. */
const MAX_CREDENTIALS = 100_000;

export const scramResult = resultCodec(scramName, scramName);
export type ScramResult = CodecValue<typeof scramResult>;

/**
 * Returns a function that creates the result for one credential. Each credential may occur only once in a
 * request.
 */
export function scramResultBuilder(
  names: readonly ScramName[],
): (name: ScramName, rejected: () => Failure | undefined) => ScramResult {
  const times = new Map<string, number>();
  for (const each of names) times.set(scramKey(each), (times.get(scramKey(each)) ?? 0) + 1);
  return ({ user, mechanism }, rejected) => {
    const name = { user, mechanism };
    const twice = times.get(scramKey(name))! > 1;
    const why = twice
      ? failure('DUPLICATE_RESOURCE', 'The request contains this credential more than once.')
      : rejected();
    return why === undefined ? { ok: true, ...name } : { ...why, ...name };
  };
}

/** Errors: DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND, UNACCEPTABLE_CREDENTIAL, POLICY_VIOLATION. */
export const alterScramCredentials = defineCommand({
  type: 'alterScramCredentials',
  code: 17,
  fields: { upsertions: listOf(scramCredentialFields), deletions: listOf(struct(scramName)) },
  /** Results of upsertions, followed by those of deletions. */
  response: { results: listOf(scramResult) },
  growth: () => 'existing',
  handle: ({ upsertions, deletions }, { image, prng }) => {
    const { scram } = image.access;
    const evaluate = scramResultBuilder([...upsertions, ...deletions]);
    const records: MetadataRecord[] = [];
    let size = scram.size;
    const upserted = upsertions.map((credential) =>
      evaluate(credential, () => {
        const wrong = validateCredential(credential);
        if (wrong !== undefined) return wrong;
        if (scram.get(scramKey(credential)) === undefined && ++size > MAX_CREDENTIALS)
          return tooManyEntriesFailure(MAX_CREDENTIALS);
        records.push({ type: 'scramCredential', ...credential });
        return undefined;
      }),
    );
    const deleted = deletions.map((name) =>
      evaluate(name, () => {
        if (name.user === '' || scram.get(scramKey(name)) === undefined) {
          return failure('RESOURCE_NOT_FOUND', 'The credential does not exist.');
        }
        records.push({ type: 'removeScramCredential', user: name.user, mechanism: name.mechanism });
        return undefined;
      }),
    );
    const decoy: readonly MetadataRecord[] =
      records.length === 0 || scram.get(DECOY_CREDENTIAL_KEY) !== undefined
        ? []
        : [decoyRecord(prng.bytes(32))];
    return commandResult({ results: [...upserted, ...deleted] }, [...decoy, ...records]);
  },
});

/**
 * Returns the record of the decoy credential, which holds the secret from which salts for unknown users are
 * derived. It is created once in a cluster's life.
 */
function decoyRecord(secret: Uint8Array): MetadataRecord {
  const none = new Uint8Array(0);
  const mechanism = 'SCRAM-SHA-256';
  return {
    type: 'scramCredential',
    user: '',
    mechanism,
    salt: secret,
    storedKey: none,
    serverKey: none,
    iterations: 0,
  };
}

export function validateCredential(credential: ScramCredential): Failure | undefined {
  const { user, mechanism, salt, storedKey, serverKey, iterations } = credential;
  const reject = (message: string): Failure => failure('UNACCEPTABLE_CREDENTIAL', message);
  if (!isValidName(user))
    return reject(`A user name must have 1 to ${MAX_NAME_LENGTH} characters and no control characters.`);
  if (iterations < MIN_ITERATIONS || iterations > MAX_ITERATIONS) {
    return reject(
      `The iteration count is ${iterations}; it must be from ${MIN_ITERATIONS} to ${MAX_ITERATIONS}.`,
    );
  }
  if (salt.length < MIN_SALT_BYTES || salt.length > MAX_SALT_BYTES) {
    return reject(`The salt has ${salt.length} bytes; it must have ${MIN_SALT_BYTES} to ${MAX_SALT_BYTES}.`);
  }
  const bytes = scramKeyBytes[mechanism];
  if (storedKey.length === bytes && serverKey.length === bytes) return undefined;
  return reject(`The keys of ${mechanism} must have ${bytes} bytes.`);
}
