// An identity provider for tests: a key pair, its JSON Web Key Set, and signed tokens.

import { exportJWK, generateKeyPair, SignJWT, type CryptoKey, type JWTPayload } from 'jose';

export class Issuer {
  /** The content of the file for `sasl.oauthbearer.jwks.endpoint.url`. */
  readonly keySet: string;
  readonly #keyId: string;
  readonly #key: CryptoKey;

  private constructor(keyId: string, key: CryptoKey, keySet: string) {
    this.#keyId = keyId;
    this.#key = key;
    this.keySet = keySet;
  }

  static async create(keyId = 'test'): Promise<Issuer> {
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    const jwk = { ...(await exportJWK(publicKey)), kid: keyId, use: 'sig', alg: 'ES256' };
    return new Issuer(keyId, privateKey, JSON.stringify({ keys: [jwk] }));
  }

  /** Undefined claims are left out. */
  sign(claims: { readonly [claim in keyof JWTPayload]: unknown }): Promise<string> {
    return new SignJWT(claims as JWTPayload)
      .setProtectedHeader({ alg: 'ES256', kid: this.#keyId })
      .sign(this.#key);
  }
}
