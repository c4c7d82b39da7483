// Serves gRPC calls on connections that were accepted elsewhere, with the limits that grpc-js leaves open: by
// default, it has none for session memory and concurrent streams, keeps idle connections forever, and does
// not detect lost peers. grpc-js serves the streaming RPCs, and `Http2UnaryCall` the unary ones.

import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import {
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ConnectionInjector,
  type ServerInterceptor,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { WorkScheduler } from '@tidemark/async';
import type { PeerConnection } from '@tidemark/net';
import { nodeClock } from '../client/node-clock.ts';
import { baseCallOf } from '../grpc-internals/server-call.ts';
import { onServerSession, setHttp2Options, takeOverStreams } from '../grpc-internals/server-sessions.ts';
import { isPublicPath } from '../service-codecs.ts';
import type { RegisteredMethod } from './adapted-call.ts';
import { ArrivingGrpcCall } from './arriving-grpc-call.ts';
import { CallGate, type CallScheduling, type CallTurns } from './call-gate.ts';
import { ConnectionMemory } from './connection-memory.ts';
import { HeldConnections } from './held-connections.ts';
import type { HttpServer, SharedServing } from './http-server.ts';
import {
  Http2UnaryCall,
  type AdmittedStream,
  type UnaryHandler,
  type UnaryMethod,
} from './http2-unary-call.ts';
import { closeWhenIdle } from './idle-session.ts';
import { keepAlive, type KeepaliveLimits } from './keepalive.ts';
import type { ListenerMemory } from './listener-memory.ts';
import { nodeEventLoop } from './node-event-loop.ts';
import { poolResponses } from './pooled-responses.ts';
import { ProtocolDetector } from './protocol-detector.ts';
import { sanitizeHeaders } from './request-headers.ts';
import { RequestReader, requestReading, takeOverReading, type ReadMethod } from './request-reader.ts';
import { openSessionWindow } from './session-window.ts';

export interface CallLimits extends KeepaliveLimits {
  /**
   * Maximum size of a message in bytes (`socket.request.max.bytes`). Calls with a larger one fail with
   * RESOURCE_EXHAUSTED before the message is read.
   */
  readonly maxRequestBytes: number;
  /**
   * Time limit in ms for the start of HTTP/2 on a connection, and for progress of the request of a unary
   * call.
   */
  readonly beginTimeoutMs: number;
  /**
   * Maximum number of concurrent calls on one connection, sent to the client in SETTINGS. HTTP/2 rejects
   * further ones.
   */
  readonly maxStreamsPerConnection: number;
  /** Maximum memory of one HTTP/2 session in MB, as measured by Node. Above it, new streams are rejected. */
  readonly maxSessionMemoryMb: number;
  /** Without it, the server has a scheduler of its own, and no call is urgent. */
  readonly scheduling?: CallScheduling;
  /** Creates the server for HTTP/1 connections, and for HTTP/2 streams that are not gRPC calls. */
  readonly http?: ((shared: SharedServing) => HttpServer) | undefined;
}

/** Length of the HTTP/2 client preface: `PRI * HTTP/2.0`, empty lines and `SM`. */
const PREFACE_BYTES = 24;

/**
 * Node closes a connection, with all of its streams, if the client resets more streams than this at once or
 * per second. A proxy or another broker exceeds the defaults of 1,000 and 33 when the calls of its clients
 * expire. Node 20 ignores these options.
 */
const RESET_LIMITS = { streamResetBurst: 5_000, streamResetRate: 1_000 };
/**
 * Node also closes a connection after this many invalid frames in its whole life, by default 1,000. Each call
 * that is already on its way when `HeldConnections` holds the connection counts as one.
 */
const MAX_INVALID_FRAMES = 100_000;

/** The handler of a unary RPC must be a `UnaryHandler`. */
export type ServiceRegistration = readonly [ServiceDefinition, UntypedServiceImplementation];

export class CallServer {
  readonly #limits: CallLimits;
  readonly #server: Server;
  readonly #held: HeldConnections;
  readonly #injector: ConnectionInjector;
  readonly #detector: ProtocolDetector;
  readonly #http: HttpServer | undefined;
  readonly #unaryMethods = new Map<string | undefined, UnaryMethod>();
  /** Belongs to the session that Node is creating. */
  #accepting: PeerConnection | undefined;
  /** Belongs to the call that grpc-js is building. */
  #building: AdmittedStream | undefined;

  /** Servers can share their `memory`. */
  constructor(limits: CallLimits, memory: ListenerMemory, services: readonly ServiceRegistration[]) {
    this.#limits = limits;
    this.#held = new HeldConnections(nodeClock, limits.maxStreamsPerConnection);
    const reading = requestReading(memory, limits);
    // grpc-js tells an interceptor only some properties of a method.
    const streamMethods = new Map<string, ReadMethod>();
    const methods = new Map<string, RegisteredMethod>();
    for (const [service, handlers] of services) {
      for (const [name, definition] of Object.entries(service)) {
        const handler = (handlers[name] ?? handlers[definition.originalName ?? '']) as
          | UnaryHandler
          | undefined;
        if (handler !== undefined && isPublicPath(definition.path))
          methods.set(definition.path, { definition, handler });
        // grpc-js also rejects the calls of a method without a handler.
        if (definition.requestStream || definition.responseStream || handler === undefined)
          streamMethods.set(definition.path, { definition, reading });
        else this.#unaryMethods.set(definition.path, { definition, reading, handler });
      }
    }
    const interceptor: ServerInterceptor = (method, intercepted) => {
      const call = baseCallOf(intercepted);
      const { turns, memory: callMemory, connection } = this.#building!;
      call.connection = connection;
      call.memory = callMemory.account;
      takeOverReading(call, new RequestReader(call, streamMethods.get(method.path)!, turns, callMemory));
      poolResponses(call, method.responseSerialize, memory.buffers, callMemory);
      return new ServerInterceptingCall(intercepted);
    };
    this.#server = new Server({
      'grpc.max_receive_message_length': limits.maxRequestBytes,
      // The fetch limits bound the size of responses. The first batch is sent regardless of its size.
      'grpc.max_send_message_length': -1,
      'grpc.max_concurrent_streams': limits.maxStreamsPerConnection,
      'grpc-node.max_session_memory': limits.maxSessionMemoryMb,
      'grpc.enable_channelz': 0,
      interceptors: [interceptor],
    });
    for (const [definition, implementation] of services) this.#server.addService(definition, implementation);
    setHttp2Options(this.#server, { ...RESET_LIMITS, maxSessionInvalidFrames: MAX_INVALID_FRAMES });
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    const definitions = services.map(([definition]) => definition);
    const gate = new CallGate(limits.scheduling ?? ownScheduling(), definitions, this.#held);
    this.#http = limits.http?.({ gate, memory: memory.node, limits, methods });
    this.#detector = new ProtocolDetector(memory.node, limits.beginTimeoutMs);
    this.#gateCalls(memory, gate);
    onServerSession(this.#server, (session) =>
      reading.windows.set(session, openSessionWindow(memory.windows, session)),
    );
    onServerSession(this.#server, (session) => keepAlive(nodeClock, limits, session, session.socket));
  }

  /** Serves the calls of a connection. TLS must already be established. */
  accept(socket: Socket, connection: PeerConnection): void {
    const http = this.#http;
    if (http === undefined) this.#acceptHttp2(socket, connection);
    else {
      this.#detector.detect(socket, connection, (isHttp1) =>
        isHttp1 ? http.accept(socket, connection) : this.#acceptHttp2(socket, connection),
      );
    }
  }

  /**
   * Sends GOAWAY and lets pending calls finish for up to `graceMs`. Does not affect sockets whose HTTP/2
   * session has not started.
   */
  drain(graceMs: number): void {
    this.#detector.closeWaiting();
    this.#http?.drain();
    this.#injector.drain(graceMs);
  }

  /** Closes everything at once. */
  close(): void {
    this.#held.close();
    this.#http?.close();
    this.#injector.destroy();
    this.#server.forceShutdown();
  }

  #acceptHttp2(socket: Socket, connection: PeerConnection): void {
    this.#expectPreface(socket);
    this.#accepting = connection;
    this.#injector.injectConnection(socket);
    this.#accepting = undefined;
  }

  #gateCalls({ node }: ListenerMemory, gate: CallGate): void {
    const buildCall = takeOverStreams(this.#server);
    onServerSession(this.#server, (session) => {
      const connection = this.#accepting!;
      const accounts = new ConnectionMemory(node, session, connection, gate.isForwarded);
      const countCall = closeWhenIdle(session, this.#limits.maxIdleMs);
      session.on(
        'stream',
        (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, _: number, rawHeaders: string[]) => {
          const memory = accounts.openStream(stream, rawHeaders);
          if (memory === undefined) return;
          if (this.#http !== undefined && !isGrpcCall(headers)) {
            countCall(stream);
            this.#http.serveStream(stream, headers, connection, memory);
            return;
          }
          const build = (turns: CallTurns): void => {
            if (!memory.payForCall()) return;
            countCall(stream);
            this.#startCall({ stream, headers, connection, turns, memory }, buildCall);
          };
          gate.accept(new ArrivingGrpcCall(stream, headers, connection, build));
        },
      );
    });
  }

  #startCall(admitted: AdmittedStream, buildCall: ReturnType<typeof takeOverStreams>): void {
    const { stream, headers } = admitted;
    sanitizeHeaders(headers);
    const unary = this.#unaryMethods.get(headers[':path']);
    // grpc-js rejects other content types before it builds a call.
    if (unary !== undefined && isGrpc(headers)) Http2UnaryCall.serve(unary, admitted);
    else {
      this.#building = admitted;
      buildCall(stream, headers);
      this.#building = undefined;
    }
  }

  /** Node has no timeout for the client preface of HTTP/2. */
  #expectPreface(socket: Socket): void {
    const deadline = setTimeout(() => {
      if (socket.bytesRead < PREFACE_BYTES) socket.destroy();
    }, this.#limits.beginTimeoutMs);
    deadline.unref();
    socket.once('close', () => clearTimeout(deadline));
  }
}

const isGrpc = (headers: IncomingHttpHeaders): boolean =>
  headers['content-type']?.startsWith('application/grpc') === true;

/**
 * The short paths of the HTTP API take a body of any type. gRPC would refuse such a write with status 200,
 * which tells its client that it is stored.
 */
const isGrpcCall = (headers: IncomingHttpHeaders): boolean =>
  isGrpc(headers) && headers[':path']?.startsWith('/v1/') !== true;

const ownScheduling = (): CallScheduling => ({
  scheduler: new WorkScheduler(nodeClock, nodeEventLoop),
  isUrgent: () => false,
});
