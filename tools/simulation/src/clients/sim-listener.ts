// The public API of a simulated broker: the production request handlers, for calls that arrive over the
// simulated network. It is created when the first client connects, so that runs without clients are not
// affected.

import type { handleUnaryCall, MethodDefinition } from '@grpc/grpc-js';
import { isUrgent, type Caller, type RecordsContext } from '@tidemark/api';
import {
  callerHeaders,
  clientServices,
  createLogger,
  forwardedFlow,
  type GatewayPeers,
  RequestMetrics,
  RequestServer,
  type ServiceListeners,
  Tracing,
} from '@tidemark/broker';
import {
  ArrivingGrpcCall,
  CallGate,
  HealthRegistry,
  HeldConnections,
  type ServiceRegistration,
} from '@tidemark/grpc';
import type { ClientFacingServer } from '@tidemark/node';
import type { ServingBroker } from '../cluster/nodes/simulated-node.ts';
import type { NodeSimClock } from '../ports/node-sim-clock.ts';
import { INSTANT_TURNS, ServerCall, type ServerCallOptions } from './server-call.ts';
import { eventLoopOf, RefusingScheduler, requestTurns, streamOf, type CallCosts } from './sim-gate.ts';
import { StreamedRequests } from './streamed-requests.ts';

/** How long a shutdown waits for pending calls, in milliseconds. */
const GRACE_MS = 500;
/**
 * Clients use the address that brokers already register. Another listener would change what every run writes.
 */
const LISTENER = { name: 'PEER', kind: 'CLIENT', host: '0.0.0.0', port: 0 } as const;
const log = createLogger('silent', {});

type Method = MethodDefinition<unknown, unknown>;
type Handler = (call: ServerCall, onResponse?: Parameters<handleUnaryCall<unknown, unknown>>[1]) => void;

/** Sees the requests that reach brokers, and their responses when they are sent. */
export interface RequestObserver {
  /**
   * Returns a function for the response, or undefined if it is not needed. Not called for the messages of
   * most streams.
   */
  arrived(broker: ServingBroker, path: string, request: unknown): ((response: unknown) => void) | undefined;
}

/** The identity that a connection has instead of a login. Connections without one are anonymous. */
export interface ConnectionIdentity {
  readonly caller: Caller;
  /** `named` is a client that has logged in, and `forwarded` a broker that calls for its client. */
  readonly gate: 'named' | 'forwarded';
}

type Gate = ConnectionIdentity['gate'] | 'anonymous';

/** A connection as the broker sees it. Its `remoteAddress` is the name of the client. */
export type AcceptedConnection = ArrivingGrpcCall['connection'];

/** Where a call comes from, and where to send its frames. */
export interface AcceptedCall extends Pick<ServerCallOptions, 'send' | 'finish'> {
  readonly connection: AcceptedConnection;
  readonly timeoutMs: number;
}

interface ServedMethod {
  readonly method: Method;
  readonly handler: Handler;
  readonly callGate: CallGate;
}

export class SimListener implements ClientFacingServer {
  readonly clock: NodeSimClock;
  /** Without costs, requests take no time and skip the gate. */
  readonly costs: CallCosts | undefined;
  readonly #methods = new Map<string, ServedMethod>();
  readonly #scheduler: RefusingScheduler;
  readonly #server: RequestServer;
  readonly #calls = new Set<ServerCall>();
  readonly #broker: ServingBroker;
  readonly #observers: readonly RequestObserver[];
  #onIdle: () => void = () => undefined;

  constructor(
    broker: ServingBroker,
    observers: readonly RequestObserver[],
    access: GatewayPeers['access'],
    costs: CallCosts | undefined,
  ) {
    const { node, config, env } = broker;
    this.#broker = broker;
    this.#observers = observers;
    const { clock, onFatal } = env;
    this.clock = clock;
    const tracing = new Tracing(() => undefined, clock);
    const metrics = new RequestMetrics();
    const scheduler = new RefusingScheduler(clock, costs && eventLoopOf(clock));
    this.#scheduler = scheduler;
    this.costs = costs;
    const peerCalls: GatewayPeers = {
      access,
      // Simulated clients share no connections.
      reconnect: () => undefined,
      serve: (services) => this.#register('forwarded', services),
      observeCall: (path, request) => {
        const onResponse = this.#arrived(path, request);
        return (response) => onResponse.forEach((observe) => observe(response));
      },
    };
    this.#server = new RequestServer(node, {
      config,
      clock,
      scheduler,
      tracing,
      log,
      metrics,
      onFatal,
      peerCalls,
    });
    const listeners: ServiceListeners = {
      serve: (_kind, servicesOf) => {
        this.#register('anonymous', servicesOf(LISTENER));
      },
    };
    const health = new HealthRegistry();
    this.#server.serve(listeners, health);
    // A real login needs randomness, so a named client states its identity in the way that brokers do.
    const named = this.#server.security.forwarded(this.#server.context, (own, onDenied) =>
      clientServices({ ...own, listenerKind: 'CLIENT' }, health, onDenied),
    );
    this.#register('named', named);
    broker.clients = this;
  }

  /** The node must be a broker. */
  get recordWriters(): RecordsContext['recordWriters'] {
    return (this.#server.context as unknown as RecordsContext).recordWriters;
  }

  get context(): RequestServer['context'] {
    return this.#server.context;
  }

  stop(): void {
    this.#server.close();
  }

  drained(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.clock.setTimer(GRACE_MS, resolve);
      this.#onIdle = () => {
        if (this.#calls.size > 0) return;
        timer.cancel();
        resolve();
      };
      this.#onIdle();
    });
  }

  #arrived(path: string, request: unknown): readonly ((response: unknown) => void)[] {
    return this.#observers.flatMap((each) => each.arrived(this.#broker, path, request) ?? []);
  }

  #register(gate: Gate, services: readonly ServiceRegistration[]): void {
    const callGate = new CallGate(
      { scheduler: this.#scheduler, isUrgent, ...(gate === 'forwarded' && { forwardedFlow }) },
      services.map(([definition]) => definition),
      new HeldConnections(this.clock, Infinity),
      this.clock,
    );
    for (const [definition, implementation] of services) {
      for (const [name, method] of Object.entries(definition)) {
        this.#methods.set(gate + method.path, {
          method,
          handler: implementation[name] as unknown as Handler,
          callGate,
        });
      }
    }
  }

  /**
   * Starts a call if the gate admits it. Its handler runs when the first request arrives, or immediately if
   * it reads a stream of requests.
   */
  accept(path: string, accepted: AcceptedCall, identity?: ConnectionIdentity): ServerCall {
    const found = this.#methods.get((identity?.gate ?? 'anonymous') + path);
    if (found === undefined) throw new RangeError(`no broker serves ${path}`);
    const { method, handler, callGate } = found;
    const { connection, timeoutMs, finish } = accepted;
    let onResponse: readonly ((response: unknown) => void)[] = [];
    const streamed = StreamedRequests.of(path, (at, request) => this.#arrived(at, request));
    if (streamed !== undefined) onResponse = [(response) => streamed.sent(response)];
    const call = new ServerCall({
      peer: `${connection.remoteAddress}:1`,
      finish,
      send: (bytes, taken) => {
        for (const observe of onResponse) observe(method.responseDeserialize(bytes));
        accepted.send(bytes, taken);
      },
      decode: (bytes) => method.requestDeserialize(bytes),
      encode: (response) => method.responseSerialize(response),
    });
    const headers = identity === undefined ? {} : callerHeaders(identity.caller);
    for (const [name, value] of Object.entries(headers)) call.metadata.set(name, value);
    this.#calls.add(call);
    call.once('close', () => {
      this.#calls.delete(call);
      this.#onIdle();
    });
    const listen = (): void => {
      if (method.requestStream) {
        if (streamed !== undefined) call.on('data', (message: unknown) => streamed.received(message));
        handler(call);
        return;
      }
      call.once('data', (request: unknown) => {
        call.request = request;
        if (!method.responseStream) {
          onResponse = this.#arrived(path, request);
        }
        if (method.responseStream) handler(call);
        else {
          handler(call, (error, response) => {
            if (error === null) {
              call.write(response);
              call.end();
            } else call.emit('error', error);
          });
        }
      });
    };
    const { clock, costs } = this;
    if (costs === undefined) {
      call.start(INSTANT_TURNS, listen);
      return call;
    }
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const timeout = timeoutMs < Infinity && { 'grpc-timeout': `${Math.ceil(timeoutMs)}m` };
    const requestMs = costs.requestMs(connection.remoteAddress);
    this.#scheduler.isRefusing = identity?.gate !== 'forwarded' && costs.isRefused?.(path) === true;
    callGate.accept(
      new ArrivingGrpcCall(streamOf(call), { ...headers, ...timeout, ':path': path }, connection, (turns) =>
        call.start(requestTurns(turns, method, deadlineMs, clock, requestMs), listen),
      ),
    );
    this.#scheduler.isRefusing = false;
    return call;
  }
}
