// Sends requests to the coordinator of a group or a transactional ID. Finds the coordinator through any
// broker, and again when it has moved or does not respond. Retriable errors are retried with backoff until
// the deadline or abort. All other responses are returned to the caller.
import { type BackoffRange, retryOnThrow } from '@tidemark/async';
import { TidemarkError, type Clock, type ErrorName } from '@tidemark/core';
import { errorFromDetail, groupService, type CallDefinition, type CallOptions } from '@tidemark/grpc';
import type { CoordinatorOutput, ErrorDetailOutput } from '@tidemark/messages';
import { askAnyBroker, type BrokerChoice } from '../metadata/ask-any-broker.ts';
import type { Wiring } from '../settings/client-settings.ts';
import type { CoordinatorContact } from './coordinator-contact.ts';

/** Sends requests to an address. */
export interface GroupTransport extends BrokerChoice {
  unary<Request, Response>(
    address: string,
    method: CallDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response>;
  /**
   * Returns an error if the client has never reached a broker and has concluded, at or after `startedMs`,
   * that none is reachable. Without this method, calls just keep retrying.
   */
  unreachableSince?(startedMs: number): TidemarkError | undefined;
}

/** Uses the client's own connections. */
export function transportOf({ connections, metadata }: Wiring): GroupTransport {
  return {
    anyAddress: () => metadata.anyAddress(),
    avoid: (address) => metadata.avoid(address),
    unary: (address, method, request, call) => connections.ask(address, method, request, call),
    unreachableSince: (startedMs) => connections.firstContact.failureSince(startedMs),
  };
}

/** Queries the broker at this address for the coordinator of `key`. Undefined if the response is empty. */
export type FindCoordinator = (
  transport: GroupTransport,
  address: string,
  key: string,
  options: CallOptions,
) => Promise<Found | undefined>;

type Found = Pick<CoordinatorOutput, 'error' | 'host' | 'nodeId' | 'port'>;

const findGroupCoordinator: FindCoordinator = async (transport, address, groupId, options) => {
  const request = { groupIds: [groupId] };
  return (await transport.unary(address, groupService.FindCoordinator, request, options)).coordinators[0];
};

export interface CoordinatorCallsOptions {
  /** The group ID, or the transactional ID if `find` looks up transaction coordinators. */
  readonly groupId: string;
  /** Default: finds the coordinator of a group. */
  readonly find?: FindCoordinator;
  readonly transport: GroupTransport;
  readonly clock: Clock;
  readonly random: () => number;
  readonly requestTimeoutMs: number;
  readonly retryBackoff: BackoffRange;
  /** Called for each error that is retried. */
  readonly onProblem?: (error: TidemarkError) => void;
  readonly onFound?: (coordinator: Coordinator) => void;
  readonly contact?: CoordinatorContact | undefined;
}

export interface Coordinator {
  readonly nodeId: number;
  /** `host:port`. */
  readonly address: string;
}

export interface CoordinatorCallOptions {
  /** Timeout for one attempt, in ms. Default: `request.timeout.ms`. */
  readonly timeoutMs?: number;
  /** Deadline in monotonic time. Default: none. */
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** A normally retriable error that this call returns to the caller instead of retrying. */
  readonly finalError?: ErrorName;
}

interface GroupResponse {
  readonly error: ErrorDetailOutput | null;
}

/** The coordinator has moved or cannot be reached. */
const ELSEWHERE: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
]);

/** What a member needs to reach its coordinator. A broker has its own way to do that. */
export type CoordinatorCaller = Pick<CoordinatorCalls, 'call'>;

export class CoordinatorCalls {
  readonly #options: CoordinatorCallsOptions;
  #coordinator: Coordinator | undefined;

  constructor(options: CoordinatorCallsOptions) {
    this.#options = options;
  }

  get coordinator(): Coordinator | undefined {
    return this.#coordinator;
  }

  /** The coordinator does not respond. The next call looks it up again. */
  forget(): void {
    this.#coordinator = undefined;
  }

  /**
   * Returns the response unless its error is retriable. Rejects with the last retriable error at the
   * deadline.
   */
  call<Request, Response extends GroupResponse>(
    method: CallDefinition<Request, Response>,
    request: () => Request,
    options: CoordinatorCallOptions = {},
  ): Promise<Response> {
    const { transport } = this.#options;
    return this.callWith((address, attempt) => transport.unary(address, method, request(), attempt), options);
  }

  /** Like `call`, for a request that `send` sends to the address of the coordinator. */
  async callWith<Response extends GroupResponse>(
    send: (
      address: string,
      attempt: { timeoutMs: number; signal: AbortSignal | undefined },
    ) => Promise<Response>,
    options: CoordinatorCallOptions,
  ): Promise<Response> {
    const sendOnce = async (timeoutMs: number): Promise<Response> => {
      const coordinator = this.#coordinator ?? (await this.#find(options.signal, timeoutMs));
      this.#coordinator = coordinator;
      const attempt = { timeoutMs: options.timeoutMs ?? timeoutMs, signal: options.signal };
      try {
        const response = await send(coordinator.address, attempt);
        const error = errorFromDetail(response.error);
        if (error?.retriable !== true || error.error === options.finalError) return response;
        throw error;
      } catch (error) {
        if (error instanceof TidemarkError && ELSEWHERE.has(error.error)) this.#leave(coordinator);
        throw error;
      }
    };
    return this.#persist(options, (timeoutMs) => {
      const response = sendOnce(timeoutMs);
      this.#options.contact?.watch(response, options.signal);
      return response;
    });
  }

  /** Forgets the failed coordinator, unless a concurrent call has already found a new coordinator. */
  #leave(coordinator: Coordinator): void {
    if (this.#coordinator === coordinator) this.#coordinator = undefined;
  }

  #persist<T>(
    { deadlineMs = Infinity, signal }: CoordinatorCallOptions,
    attempt: (timeoutMs: number) => Promise<T>,
  ): Promise<T> {
    const { clock, random, requestTimeoutMs, retryBackoff, transport } = this.#options;
    const startedMs = clock.monotonicMs();
    const isRetriable = (error: unknown): boolean => {
      if (signal?.aborted === true || !(error instanceof TidemarkError) || !error.retriable) return false;
      // Only calls with a deadline fail when no broker is reachable. Joins and heartbeats have no deadline
      // and keep retrying; the application gets the error from its next read instead.
      const unreachable = deadlineMs === Infinity ? undefined : transport.unreachableSince?.(startedMs);
      if (unreachable !== undefined) throw unreachable;
      return true;
    };
    const onRetry = (error: unknown): void => this.#options.onProblem?.(TidemarkError.wrap(error));
    return retryOnThrow(clock, { ...retryBackoff, random, deadlineMs, signal, isRetriable, onRetry }, () =>
      attempt(Math.max(1, Math.min(requestTimeoutMs, deadlineMs - clock.monotonicMs()))),
    );
  }

  async #find(signal: AbortSignal | undefined, timeoutMs: number): Promise<Coordinator> {
    const { clock, groupId, transport, onFound, find = findGroupCoordinator } = this.#options;
    const response = await askAnyBroker({ clock, brokers: transport, signal }, (address, ended) =>
      find(transport, address, groupId, { timeoutMs, signal: ended }),
    );
    const error = errorFromDetail(response?.error);
    if (error !== undefined) throw error;
    if (response === undefined)
      throw new TidemarkError('UNKNOWN_SERVER_ERROR', `the response names no coordinator for ${groupId}`);
    const { nodeId, host, port } = response;
    const found = { nodeId, address: `${host.includes(':') ? `[${host}]` : host}:${port}` };
    onFound?.(found);
    return found;
  }
}
