// The supported SCRAM mechanisms (RFC 5802, RFC 7677) with their hash functions and key lengths.

export const scramMechanisms = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const;
export type ScramMechanism = (typeof scramMechanisms)[number];

/** Hash names for `node:crypto`. */
export const scramHash = { 'SCRAM-SHA-256': 'sha256', 'SCRAM-SHA-512': 'sha512' } as const satisfies Readonly<
  Record<ScramMechanism, string>
>;
/** Length of StoredKey and ServerKey in bytes. */
export const scramKeyBytes: Readonly<Record<ScramMechanism, number>> = {
  'SCRAM-SHA-256': 32,
  'SCRAM-SHA-512': 64,
};

export function isScramMechanism(name: string): name is ScramMechanism {
  return (scramMechanisms as readonly string[]).includes(name);
}
