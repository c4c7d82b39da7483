// A cipher for simulations. It hides nothing from an attacker, but its output has no plain text, and only the
// same secret reverses it.

import { encodeUtf8, joinBytes, type Cipher } from '@tidemark/core';

export function simCipher(secret: string): Cipher {
  const tag = encodeUtf8(`${secret}:`);
  const inverted = (bytes: Uint8Array): Uint8Array => bytes.map((byte) => ~byte);
  return {
    encrypt: (plaintext) =>
      Promise.resolve(inverted(joinBytes([tag, plaintext], tag.length + plaintext.length))),
    decrypt: (ciphertext) => {
      const bytes = inverted(ciphertext);
      return Promise.resolve(
        tag.every((byte, at) => byte === bytes[at]) ? bytes.slice(tag.length) : undefined,
      );
    },
  };
}
