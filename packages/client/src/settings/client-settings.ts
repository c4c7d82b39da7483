// Options shared by all clients, and the connections and metadata created from them.
import { clientConfigs } from '@tidemark/config';
import { TidemarkError, type Clock } from '@tidemark/core';
import { nodeClock, type ChannelOptions } from '@tidemark/grpc';
import { channelIdentity } from '../connection/channel-identity.ts';
import { Connections } from '../connection/connections.ts';
import { grpcTransport, type Transport } from '../connection/transport.ts';
import type { ClientConfigOptions } from '../generated/client-config.ts';
import type { CoordinatorContact } from '../group/coordinator-contact.ts';
import type { SharedAddresses } from '../metadata/broker-addresses.ts';
import { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import { requireClientProperties } from './client-properties.ts';
import { resolveClientConfig } from './config-values.ts';
import type { MisplacedSettings } from './misplaced-settings.ts';
import { requireNonEmptyList } from './option-checks.ts';

export interface ClientOptions extends MisplacedSettings {
  /** Bootstrap addresses as `host:port`, tried in turn. List at least two to tolerate a failed broker. */
  readonly brokers: readonly string[];
  /**
   * Adds this name and a dot to all topics, groups and transactional IDs, and removes them from results.
   * Lists contain only what is in the namespace. Error messages, ACLs and record headers have the full names.
   */
  readonly namespace?: string | undefined;
  /** Settings by their Kafka names, e.g. `{ 'request.timeout.ms': 10_000 }`. */
  readonly config?: ClientConfigOptions | undefined;
  /**
   * Returns a JWT for `sasl.mechanism=OAUTHBEARER`. It is called again after 80% of the token's lifetime, and
   * when a broker rejects the token. If it throws or takes more than 10 s, the client tries again, as during
   * an outage.
   */
  readonly tokenProvider?: (() => string | Promise<string>) | undefined;
  /** Source of time. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Uniform over [0, 1), for jitter and sticky partitions. Default: Math.random. */
  readonly random?: (() => number) | undefined;
  /** gRPC options without a config name, e.g. credentials. */
  readonly channel?: ChannelOptions | undefined;
  /** Replaces gRPC, together with `channel` and the `security.protocol` settings. Used by simulations. */
  readonly transport?: Transport | undefined;
  /**
   * Makes producers free unused buffers instead of pooling them. A broker sets this to save memory, because
   * it runs a client for each caller. @internal
   */
  readonly freesBuffers?: boolean | undefined;
  /** Broker addresses and their health, shared by all clients that one `connect()` creates. @internal */
  readonly sharedAddresses?: SharedAddresses | undefined;
  /** Watches the calls of a consumer to its group's coordinator. @internal */
  readonly coordinatorContact?: CoordinatorContact | undefined;
  /**
   * Prevents a producer from creating missing topics, even if the brokers have `auto.create.topics.enable`.
   * Other kinds of clients never create topics implicitly. Default: false.
   */
  readonly skipTopicCreation?: boolean | undefined;
}

export interface Wiring {
  readonly clock: Clock;
  readonly random: () => number;
  readonly connections: Connections;
  readonly metadata: ClusterMetadata;
}

/**
 * Returns the address if it is `host:port`, otherwise throws INVALID_CONFIG. IPv6 addresses need brackets.
 */
function checkedAddress(address: string): string {
  if (/^(\[[0-9a-fA-F:.]+\]|[^\s:/]+):\d{1,5}$/.test(address)) return address;
  throw new TidemarkError('INVALID_CONFIG', `brokers: "${address}" is not host:port, e.g. localhost:9290`);
}

export const clockOf = ({ clock }: Pick<ClientOptions, 'clock'>): Clock => clock ?? nodeClock;

/**
 * The options with which a client creates another one. Settings that only one kind of client has are left
 * out.
 */
function sharedOptions(options: ClientOptions): ClientOptions {
  const { brokers, namespace, tokenProvider, clock, random, channel, transport, skipTopicCreation } = options;
  const config = Object.entries(options.config ?? {}).filter(([name]) => name in clientConfigs.specs);
  return {
    brokers,
    namespace,
    tokenProvider,
    clock,
    random,
    channel,
    transport,
    skipTopicCreation,
    sharedAddresses: options.sharedAddresses,
    config: Object.fromEntries(config),
  };
}

/**
 * Validates the options, and creates the connections and the metadata cache of a client. Metadata requests
 * can auto-create topics only if `writes` is true.
 */
export function createWiring(options: ClientOptions, { writes = false } = {}): Wiring {
  requireClientProperties(options);
  requireNonEmptyList('brokers', options.brokers, 'host:port');
  const bootstrap = options.brokers.map(checkedAddress);
  const clock = clockOf(options);
  const random = options.random ?? Math.random;
  // Only settings common to all clients. Each client validates its complete config itself.
  const config = resolveClientConfig(clientConfigs, sharedOptions(options).config);
  const requestTimeoutMs = config.getInt('request.timeout.ms');
  const transport =
    options.transport ??
    grpcTransport({
      clock,
      requestTimeoutMs,
      connectTimeoutMs: config.getInt('socket.connection.setup.timeout.ms'),
      maxReconnectBackoffMs: config.getInt('reconnect.backoff.max.ms'),
      ...channelIdentity(config, clock, options.tokenProvider),
      ...options.channel,
    });
  const bootstrapTimeoutMs = config.getInt('bootstrap.timeout.ms');
  const connections = new Connections({
    transport,
    clock,
    bootstrap,
    bootstrapTimeoutMs,
    namespace: options.namespace,
    observer: () => metadata.monitor,
  });
  const metadata: ClusterMetadata = new ClusterMetadata({
    connections,
    bootstrap,
    clock,
    random,
    requestTimeoutMs,
    skipTopicCreation: !writes || options.skipTopicCreation,
    sharedAddresses: options.sharedAddresses,
    maxAgeMs: config.getInt('metadata.max.age.ms'),
    unknownTopicTimeoutMs: config.getInt('unknown.topic.timeout.ms'),
    retryBackoff: {
      firstMs: config.getInt('retry.backoff.ms'),
      maxMs: config.getInt('retry.backoff.max.ms'),
    },
  });
  return { clock, random, connections, metadata };
}
