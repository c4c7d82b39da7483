// The cluster of a soak test: three nodes with TLS on all listeners but HTTP, ACLs, a bucket, and retention
// times that are short enough for a steady state. The nodes have the memory settings of the compose file.
import { readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import type { AclEntry, Admin } from '@tidemark/client/admin';
import { preloadEnvironment, S3Server, type RunContext } from '@tidemark/harness';
import { freePorts, PeerProxies } from '@tidemark/launcher';
import { Authority } from '../../../test/integration/certificates.ts';
import { Cluster, type ClusterNode } from '../../../test/integration/cluster.ts';
import { startServer, type ServerProcess } from '../../../test/integration/start-server.ts';
import { bundleCommand, COMPOSE_NODE } from '../compose-node.ts';
import { SPARED_NODE } from './figures.ts';

/**
 * How long the cluster keeps anything: records, tombstones, offsets, producer IDs, transactional IDs, job IDs
 * and results.
 */
export const RETENTION_MS = 300_000;
export const USER = { username: 'app', password: 'soak' };
export const TIERED = { 'remote.storage.enable': 'true', 'retention.ms': `${2 * RETENTION_MS}` };

const CHECK_MS = 10_000;
const INTERNAL_PARTITIONS = 3;

const STEADY_STATE = {
  'log.retention.ms': RETENTION_MS,
  'log.roll.ms': 60_000,
  'log.retention.check.interval.ms': CHECK_MS,
  'log.segment.delete.delay.ms': CHECK_MS,
  'log.cleaner.delete.retention.ms': RETENTION_MS / 2,
  'log.cleaner.min.cleanable.ratio': 0.1,
  'log.local.retention.ms': CHECK_MS,
  'log.remote.upload.interval.ms': CHECK_MS,
  'remote.log.cleanup.delay.ms': 60_000,
  // Caches must be full by the end of the warm-up.
  'remote.log.cache.bytes': 2 ** 20,
  'producer.id.expiration.ms': RETENTION_MS,
  'transactional.id.expiration.ms': RETENTION_MS,
  'transaction.remove.expired.transaction.cleanup.interval.ms': CHECK_MS,
  'offsets.retention.minutes': RETENTION_MS / 60_000,
  'offsets.retention.check.interval.ms': CHECK_MS,
  'metadata.log.segment.bytes': 2 ** 20,
  'metadata.log.max.snapshot.interval.ms': 60_000,
  'metadata.max.retention.ms': 60_000,
  'connections.max.reauth.ms': RETENTION_MS,
  'leader.imbalance.check.interval.seconds': 20,
  'offsets.topic.num.partitions': INTERNAL_PARTITIONS,
  'transaction.state.log.num.partitions': INTERNAL_PARTITIONS,
  'share.coordinator.state.topic.num.partitions': INTERNAL_PARTITIONS,
};

export interface SoakCluster {
  readonly cluster: Cluster;
  /** No fault ends the process of this node, because a restart would hide its leaks. */
  readonly spared: ClusterNode;
  readonly links: PeerProxies;
  readonly store: S3Server;
  /** Contains the data of the store. */
  readonly storeFolder: string;
  /** Starts a further broker with a new ID. The caller disposes of it. */
  readonly startBroker: () => Promise<{ readonly id: number; readonly server: ServerProcess }>;
  /** A super user. */
  readonly admin: Admin;
  /** Options for clients of `USER`, who may use names with the prefix `soak-`. */
  readonly client: {
    readonly brokers: readonly string[];
    readonly config: {
      readonly 'security.protocol': 'SASL_SSL';
      readonly 'sasl.username': string;
      readonly 'sasl.password': string;
      readonly 'ssl.truststore.location': string;
    };
  };
}

export async function startSoakCluster({ folder, signal }: RunContext): Promise<SoakCluster> {
  const storeFolder = join(folder, 'store');
  await mkdir(storeFolder);
  const store = await S3Server.start(storeFolder);
  const authority = new Authority(folder, 'authority');
  const identity = authority.issue({ commonName: 'node', names: ['127.0.0.1'] });
  const operator = authority.issue({ commonName: 'operator' });
  const preload = preloadEnvironment(folder, [
    new URL('../hanging-disk.c', import.meta.url),
    new URL('probe.c', import.meta.url),
  ]);
  if (typeof preload === 'string') throw new Error(`the soak test cannot build its probes: ${preload}`);
  const links = new PeerProxies();
  const nodes = await Promise.all([1, 2, 3].map((id) => nodeSpec(id, signal)));
  const options = {
    cli: bundleCommand(join(folder, 'command')),
    settings: {
      'cluster.id': 'soak',
      'auto.replica.repair.min.free.bytes': '0',
      ...COMPOSE_NODE.settings,
      ...Object.fromEntries(Object.entries(STEADY_STATE).map(([name, value]) => [name, `${value}`])),
      ...store.settings,
      'remote.backup.secret': 'the secret of the soak test',
      'listener.security.protocol.map': 'CLIENT:SSL,CLIENT_APP:SASL_SSL,KAFKA:SASL_SSL,PEER:SSL',
      'ssl.keystore.location': identity.certificate,
      'ssl.keystore.key.location': identity.key,
      'ssl.truststore.location': authority.file,
      'listener.name.client.ssl.client.auth': 'required',
      'listener.name.peer.ssl.client.auth': 'required',
      'node.principals': 'User:CN=node*',
      'authorizer.class.name': 'StandardAuthorizer',
      'super.users': 'User:CN=operator,O=Test',
    },
    nodeOptions: [
      ...COMPOSE_NODE.nodeOptions,
      `--import=${new URL('live-memory.js', import.meta.url).href}`,
      '--heapsnapshot-signal=SIGUSR2',
    ],
    environment: {
      ...COMPOSE_NODE.environment,
      ...preload,
      LD_PRELOAD: `${COMPOSE_NODE.environment.LD_PRELOAD} ${preload['LD_PRELOAD']}`,
    },
  };
  const cluster = await Cluster.start({
    ...options,
    nodes,
    hasKafka: true,
    hasHttp: true,
    credentials: credentials.createSsl(
      readFileSync(authority.file),
      readFileSync(operator.key),
      readFileSync(operator.certificate),
    ),
    votersSeenBy: (id, ports) => links.votersSeenBy(id, ports),
  });
  const admin = cluster.admin();
  await admin.security.upsertCredential({ user: USER.username, password: USER.password });
  await admin.security.createAcls(applicationAcls(USER.username));
  let highestId = nodes.length;
  return {
    cluster,
    spared: cluster.node(SPARED_NODE),
    links,
    store,
    storeFolder,
    async startBroker() {
      const { id, settings } = await nodeSpec(++highestId, signal);
      const role = {
        'node.id': `${id}`,
        'process.roles': 'broker',
        'controller.quorum.voters': cluster.voters,
      };
      const server = await startServer({
        ...options,
        settings: { ...options.settings, ...settings, ...role },
      });
      return { id, server };
    },
    admin,
    client: {
      brokers: nodes.map(({ appAddress }) => appAddress),
      config: {
        'security.protocol': 'SASL_SSL',
        'sasl.username': USER.username,
        'sasl.password': USER.password,
        'ssl.truststore.location': authority.file,
      },
    },
  };
}

/** The operator connects to CLIENT with a certificate, and applications to CLIENT_APP with a password. */
async function nodeSpec(id: number, released: AbortSignal) {
  const free = await freePorts(5, released);
  const ports = { CLIENT: free[0]!, CLIENT_APP: free[1]!, PEER: free[2]!, KAFKA: free[3]!, HTTP: free[4]! };
  const listeners = Object.entries(ports).map(([name, port]) => `${name}://127.0.0.1:${port}`);
  return {
    id,
    ports,
    settings: { listeners: listeners.join(',') },
    appAddress: `127.0.0.1:${ports.CLIENT_APP}`,
  };
}

export function applicationAcls(user: string): AclEntry[] {
  const allowAll = (resourceType: string, resourceName = 'soak-'): AclEntry => ({
    resourceType,
    resourceName,
    patternType: 'prefixed',
    principal: `User:${user}`,
    host: '*',
    operation: 'all',
    permission: 'allow',
  });
  return [
    allowAll('topic'),
    allowAll('group'),
    allowAll('transactional-id'),
    allowAll('transactional-id', 'tidemark-'),
  ];
}
