// What can happen to a file while its node is down.

/**
 * `halved` and `shortened` lose the end of the file. 34 and 24 bytes are whole entries of the indexes, which
 * then still look valid.
 */
export const fileDamages = [
  'missing',
  'empty',
  'zeroed',
  'halved',
  'shortened by 2',
  'shortened by 24',
  'shortened by 34',
] as const;
export type FileDamage = (typeof fileDamages)[number];

/** The content after the damage; undefined if the file is gone. */
export function applyFileDamage(bytes: Uint8Array, damage: FileDamage): Uint8Array | undefined {
  switch (damage) {
    case 'missing':
      return undefined;
    case 'empty':
      return new Uint8Array(0);
    case 'zeroed':
      return new Uint8Array(bytes.length);
    case 'halved':
      return bytes.slice(0, bytes.length >> 1);
    case 'shortened by 2':
      return bytes.slice(0, -2);
    case 'shortened by 24':
      return bytes.slice(0, -24);
    case 'shortened by 34':
      return bytes.slice(0, -34);
  }
}
