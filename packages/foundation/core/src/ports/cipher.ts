// Cipher: authenticated encryption with a secret that only the process knows.

export interface Cipher {
  /** The same input gives a different result each time. */
  encrypt(plaintext: Uint8Array): Promise<Uint8Array>;
  /** Undefined if the bytes were changed, or encrypted with another secret. */
  decrypt(ciphertext: Uint8Array): Promise<Uint8Array | undefined>;
}
