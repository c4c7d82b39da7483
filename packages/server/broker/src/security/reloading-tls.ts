// Reloads a listener's certificates when their files change. If the new files are unreadable or inconsistent
// (for example a new certificate with the old key), the old certificates stay in use until a later attempt
// succeeds.

import type { X509Certificate } from 'node:crypto';
import type { Logger } from 'pino';
import { CERTIFICATE_WARNING_MS } from '@tidemark/api';
import type { Clock, Timer } from '@tidemark/core';
import { readTlsMaterial, subjectOf, TlsMaterialError, type TlsFiles, type TlsMaterial } from '@tidemark/net';
import { firstExpiringAuthority } from './authority-certificate.ts';

export interface ReloadingTlsOptions {
  readonly listener: string;
  readonly files: TlsFiles;
  readonly clock: Clock;
  readonly intervalMs: number;
  readonly log: Logger;
  readonly onReplaced: (material: TlsMaterial) => void;
}

export class ReloadingTls {
  readonly #options: ReloadingTlsOptions;
  #material: TlsMaterial;
  #authority: X509Certificate | undefined;
  #timer: Timer;
  #lastFailure = '';

  /** Throws `TlsMaterialError`. */
  constructor(options: ReloadingTlsOptions) {
    this.#options = options;
    this.#material = readTlsMaterial(options.files);
    this.#report(this.#material, 'certificate in use');
    this.#timer = this.#next();
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  /**
   * The node's certificate and the authority that expires first. New connections fail once either has
   * expired.
   */
  get certificates(): Readonly<Record<'node' | 'authority', X509Certificate | undefined>> {
    const { certificate, pem } = this.#material;
    this.#authority ??= firstExpiringAuthority(pem.cert, pem.ca);
    return { node: certificate, authority: this.#authority };
  }

  /**
   * The error of the latest attempt to reload the certificate files, or an empty string if there was no
   * error.
   */
  get reloadError(): string {
    return this.#lastFailure;
  }

  close(): void {
    this.#timer.cancel();
  }

  #next(): Timer {
    return this.#options.clock.setTimer(this.#options.intervalMs, () => {
      this.#check();
      this.#timer = this.#next();
    });
  }

  #check(): void {
    const { files, log, listener, onReplaced } = this.#options;
    try {
      const found = readTlsMaterial(files);
      this.#lastFailure = '';
      if (isSame(found, this.#material)) return;
      this.#material = found;
      this.#authority = undefined;
      onReplaced(found);
      this.#report(found, 'certificates replaced');
    } catch (thrown) {
      if (!(thrown instanceof TlsMaterialError)) throw thrown;
      // Log each cause only once, because it persists until an operator fixes it.
      if (thrown.message === this.#lastFailure) return;
      this.#lastFailure = thrown.message;
      log.error(
        { listener, cause: thrown.message },
        'the new certificates could not be loaded; the old ones stay in use',
      );
    }
  }

  #report({ certificate }: TlsMaterial, what: string): void {
    if (certificate === undefined) return;
    const { log, listener } = this.#options;
    const { validTo, fingerprint256 } = certificate;
    const fields = { listener, subject: subjectOf(certificate), validTo, fingerprint256 };
    if (Date.parse(validTo) - this.#options.clock.wallMs() < CERTIFICATE_WARNING_MS) {
      log.warn(fields, `${what}; it expires soon or has expired`);
    } else log.info(fields, what);
  }
}

const isSame = (a: TlsMaterial, b: TlsMaterial): boolean =>
  a.pem.cert === b.pem.cert && a.pem.key === b.pem.key && a.pem.ca === b.pem.ca;
