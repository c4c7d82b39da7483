// Replaces the DNS lookups of this process: every name is 127.0.0.1, but only when the test releases the
// lookup.
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';

const LOCAL = [{ address: '127.0.0.1', family: 4 }];

export class HeldLookups {
  readonly #held: (() => void)[] = [];
  readonly #original = { callback: dns.lookup, promise: dns.promises.lookup };

  constructor() {
    const held = () => new Promise((resolve) => this.#held.push(() => resolve(LOCAL)));
    const withCallback = (_host: string, _options: object, done: (error: null, found: unknown) => void) =>
      void held().then((found) => done(null, found));
    replace(withCallback, held);
  }

  get count(): number {
    return this.#held.length;
  }

  /** Completes the oldest lookups. */
  release(count: number): void {
    for (const respond of this.#held.splice(0, count)) respond();
  }

  restore(): void {
    replace(this.#original.callback, this.#original.promise);
  }
}

function replace(callback: unknown, promise: unknown): void {
  Object.assign(dns, { lookup: callback });
  Object.assign(dns.promises, { lookup: promise });
  syncBuiltinESMExports();
}
