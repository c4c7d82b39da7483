// Keeps credentials, and refreshes them in the background after half of their lifetime. So requests neither
// wait for the source nor notice a short outage of it. Requests trigger the refresh; an idle broker loads
// nothing.

import { Deadlines } from '../deadlines.ts';
import { StoreFailure } from '../store-failure.ts';
import type { Credentials, CredentialSource } from './credentials.ts';

const LOAD_TIMEOUT_MS = 10_000;
/** The shortest time between two refreshes in the background. */
const BACKOFF_MS = 10_000;
/**
 * Credentials count as expired this long before their expiry, so that they are still valid when a request
 * reaches the store.
 */
const EXPIRY_MARGIN_MS = 60_000;

const expiryMs = ({ expiration }: Credentials): number => expiration?.getTime() ?? Infinity;

export class CredentialCache {
  readonly #source: CredentialSource;
  readonly #wallMs: () => number;
  readonly #deadlines = new Deadlines(LOAD_TIMEOUT_MS, `no response within ${LOAD_TIMEOUT_MS} ms`);
  #current: Credentials | undefined;
  #loading: Promise<Credentials | StoreFailure> | undefined;
  #refreshAtMs = 0;
  #attemptedAtMs = 0;

  constructor(source: CredentialSource, wallMs = Date.now) {
    this.#source = source;
    this.#wallMs = wallMs;
  }

  async get(): Promise<Credentials> {
    const nowMs = this.#wallMs();
    const current = this.#current;
    if (current !== undefined && nowMs < expiryMs(current) - EXPIRY_MARGIN_MS) {
      // A failed background refresh is ignored. If the failure persists, callers get the error once the
      // current credentials expire.
      if (nowMs >= Math.max(this.#refreshAtMs, this.#attemptedAtMs + BACKOFF_MS)) void this.#refresh();
      return current;
    }
    const outcome = await this.#refresh();
    if (outcome instanceof StoreFailure) throw outcome;
    return outcome;
  }

  refreshSoon(): void {
    this.#refreshAtMs = 0;
  }

  close(): void {
    this.#deadlines.close();
  }

  #refresh(): Promise<Credentials | StoreFailure> {
    return (this.#loading ??= this.#load().finally(() => (this.#loading = undefined)));
  }

  async #load(): Promise<Credentials | StoreFailure> {
    const { name, remedy, load } = this.#source;
    this.#attemptedAtMs = this.#wallMs();
    try {
      this.#current = await this.#deadlines.run(load);
      this.#refreshAtMs = (this.#attemptedAtMs + expiryMs(this.#current)) / 2;
      return this.#current;
    } catch (error) {
      const { code, message } = StoreFailure.from(error);
      return new StoreFailure(code, `no credentials from ${name} (${message}); ${remedy}`);
    }
  }
}
