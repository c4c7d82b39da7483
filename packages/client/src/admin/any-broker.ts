// Requests that any broker can serve or redirect: NOT_CONTROLLER names the active controller and means that
// nothing was changed. Reads are retried on other brokers after retriable errors. A slow broker does not
// block a read, because further brokers are queried in parallel. A change is sent to a broker that has just
// responded to a read. It is retried only after NOT_CONTROLLER, because its outcome is unknown after a broken
// connection.
import { retry, Sleeper } from '@tidemark/async';
import { hostAndPort } from '@tidemark/config';
import { errorTable, failure, TidemarkError, type Failure } from '@tidemark/core';
import { clusterService, type CallDefinition } from '@tidemark/grpc';
import type { ErrorDetailOutput } from '@tidemark/messages';
import { askAnyBroker } from '../metadata/ask-any-broker.ts';
import { brokerAddress } from '../metadata/broker-addresses.ts';
import type { BrokerInfo } from '../metadata/cluster-info.ts';
import type { AdminSettings } from '../settings/admin-settings.ts';
import type { Wiring } from '../settings/client-settings.ts';

/** A response and the broker that sent it. It may carry an error if the time ran out. */
export interface BrokerResponse<Response> {
  readonly address: string;
  readonly response: Response;
}

type Mode = 'read' | 'change';

const NOT_SERVED = failure('BROKER_NOT_AVAILABLE');

const CALLS_THAT_LIST_BROKERS = new Set<object>([clusterService.DescribeCluster, clusterService.GetMetadata]);

export class AnyBroker {
  readonly #wiring: Wiring;
  readonly #settings: AdminSettings;
  /**
   * The addresses of the active brokers, from the latest response that listed them. Most admin calls never
   * load the client's metadata, so without this list they would depend on the bootstrap hosts forever. The
   * list is only a fallback, because the advertised addresses may be unreachable from here, for example
   * through a tunnel.
   */
  #fallbacks: readonly string[] = [];

  constructor(wiring: Wiring, settings: AdminSettings) {
    this.#wiring = wiring;
    this.#settings = settings;
  }

  /** `timeoutMs` covers the whole call including retries. Default: `default.api.timeout.ms`. */
  async read<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
    timeoutMs?: number,
  ): Promise<Response> {
    return (await this.#call('read', method, request, timeoutMs)).response;
  }

  /** Sends a read once, to this broker only. */
  async readFromBroker<Request, Response>(
    brokerId: number,
    method: CallDefinition<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const { brokers } = await this.read(clusterService.GetMetadata, {});
    const broker = brokers.find(({ id }) => id === brokerId);
    if (broker === undefined)
      throw new TidemarkError('BROKER_ID_NOT_REGISTERED', `the cluster has no broker ${brokerId}`);
    return (await this.#send('read', hostAndPort(broker.host, broker.port), method, request, Infinity))
      .response;
  }

  /**
   * Returns the ID of the first unfenced broker, for operations that must send several requests to the same
   * broker.
   */
  async firstActiveBroker(): Promise<number> {
    const { brokers } = await this.read(clusterService.GetMetadata, {});
    const broker = brokers.find(({ fenced }) => !fenced);
    if (broker === undefined)
      throw new TidemarkError('BROKER_NOT_AVAILABLE', 'the cluster has no active broker');
    return broker.id;
  }

  async change<Request, Response>(
    method: CallDefinition<Request, Response>,
    request: Request,
  ): Promise<Response> {
    return (await this.#call('change', method, request)).response;
  }

  async #call<Request, Response>(
    mode: Mode,
    method: CallDefinition<Request, Response>,
    request: Request,
    totalMs = this.#settings.apiTimeoutMs,
  ): Promise<BrokerResponse<Response>> {
    const { clock, random } = this.#wiring;
    const { retryBackoff } = this.#settings;
    const startedMs = clock.monotonicMs();
    const deadlineMs = startedMs + totalMs;
    /** The controller's address according to the last response. */
    let hinted: string | undefined;
    /**
     * The last response, even if it was an error: it is more useful to the caller than a timeout or a
     * connection error.
     */
    let lastResponse: BrokerResponse<Response> | undefined;
    const failed = new Set<string>();
    /** Set if the last attempt got no response. */
    let lastError: TidemarkError | undefined;
    // If a change timed out, its outcome would be unknown. So it is repeated only if an attempt that is as
    // slow as the last one would meet the deadline.
    let lastStartMs = deadlineMs;
    const attempt = async (): Promise<Failure | undefined> => {
      const isRedirected = hinted !== undefined;
      let address = hinted ?? this.#nextAddress(failed);
      let changeSentMs: number | undefined;
      hinted = lastError = undefined;
      try {
        if (mode === 'read') lastResponse = await this.#readFrom(address, method, request, deadlineMs);
        else {
          address = await this.#reach(address, deadlineMs);
          changeSentMs = clock.monotonicMs();
          lastResponse = await this.#send(mode, address, method, request, deadlineMs);
          lastStartMs = deadlineMs - (clock.monotonicMs() - changeSentMs);
        }
      } catch (error) {
        if (changeSentMs !== undefined || !this.#passes(error)) throw error;
        this.#throwUnreachable(startedMs, false);
        failed.add(address);
        lastError = error;
        return NOT_SERVED;
      }
      const error = errorIn(mode, lastResponse.response);
      if (error === undefined) return undefined;
      const next = controllerAddress(error);
      if (next !== lastResponse.address) hinted = next;
      // Follow the first redirect at once. Back off before further ones, since nodes may disagree about the
      // controller.
      const hasTime = clock.monotonicMs() + retryBackoff.firstMs < lastStartMs;
      return hinted !== undefined && !isRedirected && hasTime ? attempt() : NOT_SERVED;
    };
    await retry(new Sleeper(clock), { ...retryBackoff, random, deadlineMs: () => lastStartMs }, attempt);
    if (lastError !== undefined) this.#throwUnreachable(startedMs, true);
    if (lastResponse === undefined) throw lastError!;
    return lastResponse;
  }

  /**
   * Returns a fallback if the usual address has already failed in this call. Once all fallbacks have failed
   * too, it starts over.
   */
  #nextAddress(failed: Set<string>): string {
    const usual = this.#wiring.metadata.anyAddress();
    const untried = [usual, ...this.#fallbacks].find((address) => !failed.has(address));
    if (untried === undefined) failed.clear();
    return untried ?? usual;
  }

  /**
   * Sends a read to `first`, and to further brokers if `first` is slow. A NOT_CONTROLLER response does not
   * end the wait for the other requests, because the slow node may be the controller.
   */
  #readFrom<Request, Response>(
    first: string,
    method: CallDefinition<Request, Response>,
    request: Request,
    deadlineMs: number,
  ): Promise<BrokerResponse<Response>> {
    const { clock, metadata: brokers } = this.#wiring;
    const isFinal = ({ response }: BrokerResponse<Response>): boolean =>
      errorIn('read', response) === undefined;
    return askAnyBroker({ clock, brokers, first, fallbacks: this.#fallbacks, isFinal }, (address, signal) =>
      this.#send('read', address, method, request, deadlineMs, signal),
    );
  }

  async #send<Request, Response>(
    mode: Mode,
    address: string,
    method: CallDefinition<Request, Response>,
    request: Request,
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<BrokerResponse<Response>> {
    const leftMs = Math.max(1, deadlineMs - this.#wiring.clock.monotonicMs());
    const timeoutMs = mode === 'read' ? Math.min(this.#settings.requestTimeoutMs, leftMs) : leftMs;
    const response = await this.#wiring.connections.ask(address, method, request, { timeoutMs, signal });
    if (CALLS_THAT_LIST_BROKERS.has(method)) {
      const active = (response as { brokers: readonly BrokerInfo[] }).brokers.filter(({ fenced }) => !fenced);
      if (active.length > 0) this.#fallbacks = active.map(brokerAddress);
    }
    return { address, response };
  }

  /** Throws if the client has never reached a broker and discovered this since the call began. */
  #throwUnreachable(startedMs: number, isLate: boolean): void {
    const { firstContact } = this.#wiring.connections;
    const unreachable =
      firstContact.failureSince(startedMs) ?? (isLate ? firstContact.findingSoFar : undefined);
    if (unreachable !== undefined) throw unreachable;
  }

  /** Returns the address of a broker that responds. */
  async #reach(first: string, deadlineMs: number): Promise<string> {
    return (await this.#readFrom(first, clusterService.DescribeCluster, { allowStale: true }, deadlineMs))
      .address;
  }

  #passes(error: unknown): error is TidemarkError {
    return error instanceof TidemarkError && error.retriable && !this.#wiring.connections.closed;
  }
}

interface MaybeRejected {
  readonly error?: ErrorDetailOutput | null;
  readonly results?: readonly { readonly error?: ErrorDetailOutput | null }[];
}

const NOT_CONTROLLER = errorTable.NOT_CONTROLLER.code;

/** Returns the error if the whole request should be retried: it had no effect, or it was a read. */
function errorIn(mode: Mode, response: unknown): ErrorDetailOutput | undefined {
  const { error, results = [] } = response as MaybeRejected;
  if (error != null) {
    return error.code === NOT_CONTROLLER || (mode === 'read' && error.retriable) ? error : undefined;
  }
  const rejected = results.filter((each) => each.error?.code === NOT_CONTROLLER);
  return rejected.length === results.length ? (rejected[0]?.error ?? undefined) : undefined;
}

function controllerAddress({ controller }: ErrorDetailOutput): string | undefined {
  if (controller === null || controller.host === '' || controller.port === 0) return undefined;
  return hostAndPort(controller.host, controller.port);
}
