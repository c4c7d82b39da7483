// Detects that no broker can be reached. After the first response from a broker, the client waits through
// outages. Before that, a wrong address is more likely than an outage: if no address in `brokers` accepts a
// gRPC connection, all waiting calls fail with the cause for each address. An address that accepts
// connections but is slow is never reported.
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { grpcStatusOf, WRONG_LISTENER_HINT, type AddressFinding, type AddressState } from '@tidemark/grpc';

export interface UnreachableAddress {
  /** `host:port`. */
  readonly address: string;
  /**
   * `unreachable`: nothing listens at the address, which may be temporary. `mismatch`: the server is not a
   * broker, or rejects these settings.
   */
  readonly state: AddressState;
  readonly cause: string;
}

/**
 * No address in `brokers` belongs to a broker that accepts this client. `error` is NETWORK_EXCEPTION, or the
 * reason why all addresses reject the client, e.g. SASL_AUTHENTICATION_FAILED.
 *
 * @example
 * if (error instanceof BrokersUnreachable) {
 *   for (const { address, cause } of error.addresses) console.error(address, cause);
 * }
 */
export class BrokersUnreachable extends TidemarkError {
  readonly addresses: readonly UnreachableAddress[];

  /** @internal */
  constructor(evaluated: readonly ProbedAddress[], tried: string) {
    const error = evaluated.every(({ rejection }) => rejection !== undefined)
      ? evaluated[0]?.rejection
      : undefined;
    super(error?.error ?? 'NETWORK_EXCEPTION', `${describe(evaluated)}${tried}`, { cause: error });
    this.addresses = evaluated.map(({ address, state, cause }) => ({ address, state, cause }));
  }
}

export interface FirstContactOptions {
  readonly clock: Clock;
  /** Addresses as `host:port`. */
  readonly bootstrap: readonly string[];
  /** How long to keep trying if nothing listens at the addresses, in ms. `NO_LIMIT` disables the limit. */
  readonly timeoutMs: number;
  readonly probe: (address: string) => Promise<AddressFinding>;
}

interface ProbedAddress extends AddressFinding {
  readonly address: string;
  /** The server speaks gRPC, but permanently rejects the client's calls. */
  readonly rejection?: TidemarkError;
}

/** Delay of the first probe. It detects servers of other protocols, where waiting longer would not help. */
const FIRST_CHECK_MS = 1_500;

export class FirstContact {
  readonly #options: FirstContactOptions;
  readonly #listeners = new Set<(error: BrokersUnreachable) => void>();
  /** The error of the last failed call, by address. */
  readonly #failures = new Map<string, TidemarkError>();
  /** Aborted when the brokers are found to be unreachable. */
  #calls = new AbortController();
  #state: 'idle' | 'trying' | 'made' | 'closed' = 'idle';
  #triedSinceMs = 0;
  #checks = 0;
  #timer: Timer | undefined;
  #soFar: BrokersUnreachable | undefined;
  #last: { readonly error: BrokersUnreachable; readonly atMs: number } | undefined;
  #unreported: BrokersUnreachable | undefined;

  constructor(options: FirstContactOptions) {
    this.#options = options;
  }

  get isMade(): boolean {
    return this.#state === 'made';
  }

  /**
   * Sends a request to a broker. A response counts as first contact. Rejects early with `BrokersUnreachable`.
   */
  async attempt<T>(
    address: string,
    call: (signal: AbortSignal) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    this.#begin();
    const ends = signal === undefined ? [this.#calls.signal] : [signal, this.#calls.signal];
    try {
      const response = await call(AbortSignal.any(ends));
      this.#end('made');
      return response;
    } catch (error) {
      const named = ofAnotherListener(error) ?? error;
      if (named instanceof TidemarkError) this.#failures.set(address, named);
      throw named;
    }
  }

  /** The result of the last probe, for calls that time out before `timeoutMs` have passed. */
  get findingSoFar(): BrokersUnreachable | undefined {
    return this.#soFar;
  }

  /** The last failure if it was detected at or after `startedMs` (monotonic time). Lets retry loops stop. */
  failureSince(startedMs: number): BrokersUnreachable | undefined {
    const last = this.#last;
    return last !== undefined && last.atMs >= startedMs ? last.error : undefined;
  }

  /**
   * Returns the latest unreported failure and clears it. Consumers check this on each read, because a read
   * sends no request of its own that could fail.
   */
  takeFailure(): BrokersUnreachable | undefined {
    const error = this.#unreported;
    this.#unreported = undefined;
    return error;
  }

  /**
   * Calls the listener each time the brokers are found to be unreachable. This repeats while calls are made.
   */
  onUnreachable(listener: (error: BrokersUnreachable) => void): void {
    this.#listeners.add(listener);
  }

  close(): void {
    this.#end('closed');
  }

  #end(state: 'made' | 'closed'): void {
    if (this.#state === 'closed') return;
    this.#state = state;
    this.#timer?.cancel();
    this.#soFar = undefined;
    this.#last = undefined;
    this.#unreported = undefined;
    this.#failures.clear();
    this.#listeners.clear();
  }

  #begin(): void {
    if (this.#state !== 'idle') return;
    const { clock, timeoutMs } = this.#options;
    this.#state = 'trying';
    this.#triedSinceMs = clock.monotonicMs();
    // With a timeout of 0, as in the CLI, the first probe runs at once. Delay later probes to avoid flooding
    // the server.
    this.#scheduleCheck(this.#checks === 0 ? Math.min(FIRST_CHECK_MS, timeoutMs) : FIRST_CHECK_MS);
  }

  #scheduleCheck(delayMs: number): void {
    this.#timer = this.#options.clock.setTimer(delayMs, () => void this.#check());
  }

  async #check(): Promise<void> {
    const { bootstrap, clock, timeoutMs } = this.#options;
    this.#checks += 1;
    const evaluated = await Promise.all([...new Set(bootstrap)].map((address) => this.#evaluate(address)));
    if (!this.#isTrying()) return;
    const triedMs = clock.monotonicMs() - this.#triedSinceMs;
    const isPermanent = evaluated.every(({ state }) => state === 'mismatch');
    const isReachable = evaluated.some(({ state }) => state === 'http2' || state === 'silent');
    if (!isPermanent && triedMs < timeoutMs) {
      this.#soFar = isReachable ? undefined : new BrokersUnreachable(evaluated, '');
      this.#scheduleCheck(timeoutMs - triedMs);
      return;
    }
    // The next call starts a new attempt.
    this.#state = 'idle';
    this.#soFar = undefined;
    if (isReachable) return;
    const tried = isPermanent || timeoutMs === 0 ? '' : `; tried for ${timeoutMs} ms (bootstrap.timeout.ms)`;
    this.#report(new BrokersUnreachable(evaluated, tried));
  }

  /** A method prevents the compiler from narrowing the value across an `await`. */
  #isTrying(): boolean {
    return this.#state === 'trying';
  }

  async #evaluate(address: string): Promise<ProbedAddress> {
    const finding = await this.#options.probe(address);
    const failure = this.#failures.get(address);
    if (
      finding.state === 'http2' &&
      failure?.retriable === true &&
      grpcStatusOf(failure) === 'UNIMPLEMENTED'
    ) {
      return {
        address,
        state: 'unreachable',
        cause: 'another server responds, or a proxy without a route to a broker',
      };
    }
    if (finding.state !== 'http2' || failure === undefined || failure.retriable) {
      return { ...finding, address };
    }
    const cause = `rejects the client: ${failure.detail.replace(`${address}: `, '')}`;
    return { address, state: 'mismatch', cause, rejection: failure };
  }

  #report(error: BrokersUnreachable): void {
    this.#last = { error, atMs: this.#options.clock.monotonicMs() };
    this.#unreported = error;
    const calls = this.#calls;
    this.#calls = new AbortController();
    calls.abort(error);
    for (const listener of this.#listeners) listener(error);
  }
}

function describe(evaluated: readonly ProbedAddress[]): string {
  const isAbsent = evaluated.every(({ state }) => state === 'unreachable');
  const each = evaluated.map(({ address, state, cause }) =>
    state === 'unreachable' ? `${address} (${cause})` : `${address} ${cause}`,
  );
  if (isAbsent) return `no broker listens at ${each.join(', ')}`;
  return each.length === 1 ? each[0]! : `no broker can be reached: ${each.join('; ')}`;
}

/** A node's other listeners also speak gRPC, but lack the client services. */
function ofAnotherListener(error: unknown): TidemarkError | undefined {
  if (!(error instanceof TidemarkError) || error.retriable || grpcStatusOf(error) !== 'UNIMPLEMENTED')
    return undefined;
  const remedy = error.detail.includes('StartAuthentication')
    ? 'this listener has no SASL; set security.protocol to PLAINTEXT or SSL'
    : `this may be the PEER listener; ${WRONG_LISTENER_HINT}`;
  const text = `${error.detail}: ${remedy}`;
  return new TidemarkError(error.error, text, { cause: error });
}
