// The systems that the options select, with their names and settings.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { startEtcd } from '../etcd-system.ts';
import { KAFKA_VERSION, requireKafka } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';
import { CLIENTS, HTTP_CLIENTS, PYTHON_CLIENTS, type Client } from './clients.ts';
import type { StreamOptions } from './options.ts';
import { BUILD_NAMES } from './results.ts';
import { brokerTlsSettings } from './tls.ts';
import { DELETE_DELAY_MS } from './turn.ts';

const MAX_SECONDS = 120;

export interface SystemPlan {
  /** Unique within a run. */
  readonly name: string;
  readonly brokersPerHost: number;
  readonly clients: readonly Client[];
  /** Another build, which is measured with its own Node client. */
  readonly checkout?: string | undefined;
  readonly maxWarmSeconds: number;
  /**
   * Tells whether the brokers sync before they acknowledge, and whether a setting of each topic must ask for
   * that.
   */
  readonly flush: 'never' | 'always' | 'by topic';
  /** `environment` has further variables of the brokers. */
  start(environment?: Readonly<Record<string, string>>): Promise<MeasuredSystem>;
}

const commonSettings = ({ replicas }: StreamOptions): readonly string[] => [
  `min.insync.replicas=${Math.min(2, replicas)}`,
  `log.segment.delete.delay.ms=${DELETE_DELAY_MS}`,
];

const selectClients = (
  { clients, workloads }: StreamOptions,
  possible: readonly Client[],
): readonly Client[] =>
  clients.filter(
    (client) =>
      possible.includes(client) && workloads.some(({ load }) => CLIENTS[client].loads.includes(load)),
  );

const versionOf = (node: string): string =>
  execFileSync(node, ['--version'], { encoding: 'utf8' }).trim().slice(1);

function tidemarkPlans(options: StreamOptions): readonly SystemPlan[] {
  const { brokers, nodes, before, fsync, hostBrokers } = options;
  const builds: readonly { label: string; node?: string; before?: string }[] = [
    ...[process.execPath, ...nodes].map((node) => ({
      label: `${BUILD_NAMES.own}, Node ${versionOf(node)}`,
      node,
    })),
    ...(before === undefined
      ? []
      : [{ label: `${BUILD_NAMES.before}, Node ${process.versions.node}`, before }]),
  ];
  return builds.flatMap(({ label, ...build }) =>
    (hostBrokers ?? [1]).map((brokersPerHost) => {
      const host = hostBrokers === undefined ? [] : [`host.brokers=${brokersPerHost}`];
      // An earlier build may lack the HTTP API, and would then refuse its setting.
      const hasHttp = build.before === undefined || existsSync(join(build.before, 'packages/server/http'));
      const httpClients = selectClients(options, hasHttp ? HTTP_CLIENTS : []);
      const settings = [
        ...commonSettings(options),
        `flush.policy=${fsync ? 'ack' : 'os'}`,
        'logging.level=error',
        ...host,
        ...(httpClients.length > 0 ? ['client.http.enable=true'] : []),
        ...brokerTlsSettings(options),
        ...options.settings,
      ];
      return {
        name: [label, ...host].join(', '),
        brokersPerHost,
        clients: selectClients(options, [
          'franz-go',
          'grpc',
          ...httpClients,
          'go',
          'node',
          ...PYTHON_CLIENTS,
        ]),
        checkout: build.before,
        maxWarmSeconds: options.warmTidemark,
        flush: fsync ? 'always' : 'never',
        start: (environment) =>
          startTidemark({
            ...build,
            brokers,
            maxSeconds: MAX_SECONDS,
            kafkaListener: true,
            settings,
            environment,
          }),
      };
    }),
  );
}

/** Both plans use the same brokers, so that the JVMs need only one long warm-up. */
function kafkaPlans(options: StreamOptions): readonly SystemPlan[] {
  let started: Promise<MeasuredSystem> | undefined;
  const defaults: SystemPlan = {
    name: `Apache Kafka ${KAFKA_VERSION}`,
    brokersPerHost: 1,
    clients: selectClients(options, ['franz-go', 'kafkajs']),
    flush: 'never',
    maxWarmSeconds: options.warm,
    start: (environment) => {
      requireKafka();
      return (started ??= startKafka(options.brokers, MAX_SECONDS, commonSettings(options), environment));
    },
  };
  const synced: SystemPlan = {
    ...defaults,
    name: `${defaults.name} with fsync`,
    flush: 'by topic',
    maxWarmSeconds: Math.min(options.warm, options.warmTidemark),
  };
  return options.fsync ? [defaults, synced] : [defaults];
}

/** A Go program makes its system calls without the C library, so the cloud disk would not slow etcd. */
function etcdPlans(options: StreamOptions): readonly SystemPlan[] {
  const plan: SystemPlan = {
    name: 'etcd',
    brokersPerHost: 1,
    clients: selectClients(options, ['etcd']),
    flush: 'always',
    maxWarmSeconds: options.warmTidemark,
    start: () => startEtcd(options.brokers, MAX_SECONDS),
  };
  return options.disk === 'local' ? [plan] : [];
}

export function systemPlans(options: StreamOptions): readonly SystemPlan[] {
  const others = options.kafka ? [...kafkaPlans(options), ...etcdPlans(options)] : [];
  const plans = [...tidemarkPlans(options), ...others].filter(({ clients }) => clients.length > 0);
  return plans.map((plan, at) => {
    const earlier = plans.slice(0, at).filter(({ name }) => name === plan.name).length;
    return earlier === 0 ? plan : { ...plan, name: `${plan.name} (${earlier + 1})` };
  });
}
