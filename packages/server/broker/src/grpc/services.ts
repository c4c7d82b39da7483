// Maps every RPC of the public API to its request in `api` or `gateway`, by name.

import type {
  MethodDefinition,
  ServiceDefinition,
  UntypedHandleCall,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import {
  requestOfRpc,
  requests,
  streams,
  type NodeContext,
  type OnDenied,
  type RecordsContext,
  type RequestDefinition,
  type StreamDefinition,
} from '@tidemark/api';
import { invariant } from '@tidemark/core';
import { requests as gatewayRequests, streams as gatewayStreams } from '@tidemark/gateway';
import {
  adminService,
  type clusterService,
  groupService,
  withDecodeLimits,
  healthHandlers,
  isPublicPath,
  type logService,
  publicAdminService,
  type queueService,
  quorumService,
  scheduleService,
  type recordService,
  securityService,
  reflectionHandlers,
  serverClusterService,
  serverLogService,
  serverQueueService,
  serverRecordService,
  transactionService,
  type HealthRegistry,
  type ServiceRegistration,
} from '@tidemark/grpc';
import { entryLimits, type EntryLimits } from '@tidemark/net';
import { oldSpaceLimitBytes } from '../process/heap-limits.ts';
import type { ProcessContext } from './grpc-context.ts';
import { streamCallHandler } from './grpc-stream.ts';
import { unaryCallHandler } from './unary-call.ts';

const ADMIN_SERVICE = 'tidemark.v1.AdminService';
const GROUP_SERVICE = 'tidemark.internal.v1.GroupService';
const LOG_SERVICE = 'tidemark.internal.v1.LogService';
const SCHEDULE_SERVICE = 'tidemark.internal.v1.ScheduleService';
const QUEUE_SERVICE = 'tidemark.v1.QueueService';
const RECORD_SERVICE = 'tidemark.v1.RecordService';
const TRANSACTION_SERVICE = 'tidemark.internal.v1.TransactionService';
/** Services that require the broker role. */
const BROKER_SERVICES: ReadonlySet<string> = new Set([
  ADMIN_SERVICE,
  GROUP_SERVICE,
  LOG_SERVICE,
  SCHEDULE_SERVICE,
  QUEUE_SERVICE,
  RECORD_SERVICE,
  TRANSACTION_SERVICE,
]);

const definitions = {
  'tidemark.internal.v1.AdminService': (entries) => withDecodeLimits(adminService, { entries }),
  'tidemark.internal.v1.ClusterService': serverClusterService,
  [ADMIN_SERVICE]: (entries) => withDecodeLimits(publicAdminService, { entries }),
  [GROUP_SERVICE]: (entries) => withDecodeLimits(groupService, { entries }),
  [LOG_SERVICE]: serverLogService,
  [QUEUE_SERVICE]: serverQueueService,
  'tidemark.internal.v1.QuorumService': (entries) => withDecodeLimits(quorumService, { entries }),
  [SCHEDULE_SERVICE]: (entries) => withDecodeLimits(scheduleService, { entries }),
  [RECORD_SERVICE]: serverRecordService,
  'tidemark.internal.v1.SecurityService': (entries) => withDecodeLimits(securityService, { entries }),
  [TRANSACTION_SERVICE]: (entries) => withDecodeLimits(transactionService, { entries }),
} satisfies Readonly<Record<string, (entries: () => EntryLimits) => ServiceDefinition>>;

export const PUBLIC_SERVICES = Object.keys(definitions) as readonly (keyof typeof definitions)[];

/** Names of the public services that a node provides in its role. */
function publicServiceNames(context: Pick<NodeContext, 'replicas'>): readonly (keyof typeof definitions)[] {
  return PUBLIC_SERVICES.filter((name) => context.replicas !== undefined || !BROKER_SERVICES.has(name));
}

/**
 * The services of a client listener. Nodes without the broker role do not serve those of `BROKER_SERVICES`.
 */
export function clientServices(
  context: ProcessContext,
  health: HealthRegistry,
  onDenied: OnDenied,
): readonly ServiceRegistration[] {
  const served = publicServiceNames(context);
  const entries = entryLimitsOf(context);
  return [
    ...served.map((name) => registration(context, definitions[name](entries), onDenied)),
    healthHandlers(health),
    ...reflectionHandlers(() => [...served, 'grpc.health.v1.Health', 'grpc.reflection.v1.ServerReflection']),
  ];
}

function entryLimitsOf({ metadata }: ProcessContext): () => EntryLimits {
  const heapBytes = oldSpaceLimitBytes();
  return () => entryLimits(heapBytes, metadata.image.partitionCount);
}

const allRequests = { ...requests, ...gatewayRequests };

type NodeRpcs = typeof adminService & typeof clusterService & typeof quorumService & typeof securityService;
/** The RPCs of `BROKER_SERVICES`. */
type BrokerRpcs = typeof groupService &
  typeof logService &
  typeof scheduleService &
  typeof recordService &
  typeof transactionService;
type Streams = Capitalize<keyof typeof streams | keyof typeof gatewayStreams>;

/**
 * Maps each unary RPC of `Rpcs` to the type of a handler with that RPC's
 * request and response messages.
 */
type RequestsFor<Rpcs, Context> = {
  readonly [
    Name in keyof Rpcs as string extends Name
      ? never
      : Name extends Streams
        ? never
        : Uncapitalize<Name & string>
  ]: Rpcs[Name] extends {
    requestDeserialize(bytes: Buffer): infer Request;
    responseSerialize(response: infer Response): Buffer;
  }
    ? { readonly handle: RequestDefinition<Context, Request, Response>['handle'] }
    : never;
};

// Compile-time check of the handlers. It fails if a handler's types differ from those of its RPC, if a
// handler needs the broker role although every node serves its RPC, or if a handler is missing (run `make
// generate`).
allRequests satisfies RequestsFor<NodeRpcs, NodeContext> &
  RequestsFor<BrokerRpcs, RecordsContext & ProcessContext> &
  RequestsFor<typeof queueService & typeof publicAdminService, ProcessContext>;

type AnyRequest = RequestDefinition<ProcessContext, unknown, object>;
type AnyStream = StreamDefinition<ProcessContext, object, object>;

const gatewayRequestsByName = new Map(
  Object.values(gatewayRequests).map((each) => [each.name, each as unknown as AnyRequest]),
);
const streamsByName = new Map(
  [...Object.values(streams), ...Object.values(gatewayStreams)].map((each) => [
    each.name,
    each as unknown as AnyStream,
  ]),
);

/** Refuses a public call on a broker that cannot serve it, so that the client tries another one. */
function whileServing(definition: AnyRequest): AnyRequest {
  return {
    ...definition,
    handle: (context, request, call) => {
      const error = context.publicCalls.check();
      if (error !== undefined) throw error;
      return definition.handle(context, request, call);
    },
  };
}

/** An RPC with its handler, which is either a request or a stream. */
export interface ServedMethod {
  readonly codec: MethodDefinition<unknown, unknown>;
  readonly request: AnyRequest | undefined;
  readonly stream: StreamDefinition<ProcessContext, unknown, unknown> | undefined;
}

/** The RPCs of a broker by their path, for calls from the same process. */
export function servedMethods(): ReadonlyMap<string, ServedMethod> {
  // The entries of these calls are in memory already, so a limit would protect nothing.
  const entries = (): EntryLimits => ({ answered: Infinity, total: Infinity });
  const methods = Object.values(definitions).flatMap((define) => Object.entries(define(entries)));
  return new Map(methods.map(([name, codec]) => [codec.path, { codec, ...findHandler(name) }]));
}

/** The RPCs that the node serves in its role, by their path, for the calls that other nodes forward. */
export function forwardedMethods(context: ProcessContext): ReadonlyMap<string, ServedMethod> {
  const entries = entryLimitsOf(context);
  const methods = publicServiceNames(context).flatMap((name) => Object.entries(definitions[name](entries)));
  return new Map(
    methods.map(([name, codec]) => {
      const { request, stream } = findHandler(name);
      const guarded = request !== undefined && isPublicPath(codec.path) ? whileServing(request) : request;
      return [codec.path, { codec, request: guarded, stream }];
    }),
  );
}

function findHandler(name: string): Omit<ServedMethod, 'codec'> {
  const request = (requestOfRpc(name) as AnyRequest | undefined) ?? gatewayRequestsByName.get(name);
  const stream = streamsByName.get(name) as ServedMethod['stream'];
  invariant(request !== undefined || stream !== undefined, 'an RPC has no request in the API', { name });
  return { request, stream };
}

function registration(
  context: ProcessContext,
  service: ServiceDefinition,
  onDenied: OnDenied,
): ServiceRegistration {
  const handlers: Record<string, UntypedHandleCall> = {};
  for (const [name, { path, responseSerialize }] of Object.entries(service)) {
    const { request, stream } = findHandler(name);
    handlers[name] = (
      request === undefined
        ? streamCallHandler(context, stream!, onDenied)
        : unaryCallHandler(
            context,
            isPublicPath(path) ? whileServing(request) : request,
            onDenied,
            responseSerialize,
          )
    ) as UntypedHandleCall;
  }
  return [service, handlers satisfies UntypedServiceImplementation];
}
