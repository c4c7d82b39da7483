// The public keys of an identity provider, in a local JSON Web Key Set (RFC 7517). A changed file is read
// again at the next use. If it is unreadable or invalid, the old keys stay in use until a later attempt
// succeeds.

import { readFileSync, statSync } from 'node:fs';
import type { LocalJWKSet } from 'jose';
import type { Logger } from 'pino';

export class JwksFileError extends Error {
  override readonly name = 'JwksFileError';
}

export interface JwksFileOptions {
  readonly path: string;
  /** Throws if the value is not a key set. */
  readonly parse: (keySet: never) => LocalJWKSet;
  readonly log: Logger;
}

const MAX_BYTES = 1024 * 1024;

export class JwksFile {
  readonly #options: JwksFileOptions;
  #keys: LocalJWKSet;
  #version: string;

  /** Throws `JwksFileError`. */
  constructor(options: JwksFileOptions) {
    this.#options = options;
    // The version is read first. If the file changes in between, it is read again.
    this.#version = versionOf(options.path);
    this.#keys = read(options);
  }

  get keys(): LocalJWKSet {
    const { log, path } = this.#options;
    const version = versionOf(path);
    if (version === this.#version) return this.#keys;
    this.#version = version;
    try {
      this.#keys = read(this.#options);
      log.info({ path }, 'the keys for OAUTHBEARER were replaced');
    } catch (thrown) {
      if (!(thrown instanceof JwksFileError)) throw thrown;
      const { message: cause } = thrown;
      log.error(
        { path, cause },
        'the new keys for OAUTHBEARER could not be loaded; the old ones stay in use',
      );
    }
    return this.#keys;
  }
}

/** Returns a text that changes whenever the file is written or replaced, or becomes inaccessible. */
function versionOf(path: string): string {
  try {
    const { ino, size, mtimeNs } = statSync(path, { bigint: true });
    return `${ino} ${size} ${mtimeNs}`;
  } catch (error) {
    // The caller goes on to read the file, which reports the error.
    return String(error);
  }
}

function read({ path, parse }: JwksFileOptions): LocalJWKSet {
  try {
    const { size } = statSync(path);
    if (size > MAX_BYTES) throw new RangeError(`it has ${size} bytes, and the limit is ${MAX_BYTES}`);
    const keySet = JSON.parse(readFileSync(path, 'utf8')) as { readonly keys?: readonly unknown[] };
    if (keySet.keys?.length === 0) throw new RangeError('it contains no keys');
    return parse(keySet as never);
  } catch (cause) {
    throw new JwksFileError(`${path}: ${(cause as Error).message}`, { cause });
  }
}
