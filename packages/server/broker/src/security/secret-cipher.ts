// Encrypts with AES-256-GCM, and a key that scrypt (RFC 7914) derives from a secret and a new salt.
// Format: version (1 byte), salt (16), nonce (12), tag (16), ciphertext.

import { createCipheriv, createDecipheriv, randomBytes, scrypt } from 'node:crypto';
import type { Cipher } from '@tidemark/core';

const VERSION = 1;
const ALGORITHM = 'aes-256-gcm';
const [SALT_END, NONCE_END, TAG_END] = [17, 29, 45];
/**
 * scrypt parameters. Deriving a key takes 16 MiB of memory and runs in the thread pool. The parameters are
 * part of the format: changing them makes existing data undecryptable.
 */
const SCRYPT = { N: 2 ** 14, r: 8, p: 5 };

export function secretCipher(secret: string): Cipher {
  const keyFor = (header: Uint8Array): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      scrypt(secret, header.subarray(1, SALT_END), 32, SCRYPT, (error, key) =>
        error ? reject(error) : resolve(key),
      );
    });
  return {
    async encrypt(plaintext) {
      const header = Buffer.concat([Uint8Array.of(VERSION), randomBytes(NONCE_END - 1)]);
      const cipher = createCipheriv(ALGORITHM, await keyFor(header), header.subarray(SALT_END));
      const parts = [cipher.update(plaintext), cipher.final()];
      return Buffer.concat([header, cipher.getAuthTag(), ...parts]);
    },
    async decrypt(bytes) {
      if (bytes.length < TAG_END || bytes[0] !== VERSION) return undefined;
      const decipher = createDecipheriv(ALGORITHM, await keyFor(bytes), bytes.subarray(SALT_END, NONCE_END));
      decipher.setAuthTag(bytes.subarray(NONCE_END, TAG_END));
      const plaintext = decipher.update(bytes.subarray(TAG_END));
      try {
        // Return a plain Uint8Array, because its `slice` copies, whereas a Buffer's `slice` shares memory.
        return new Uint8Array(Buffer.concat([plaintext, decipher.final()]));
      } catch {
        return undefined;
      }
    },
  };
}
