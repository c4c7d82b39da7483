// The systems that the options select, with their names and settings.
import { execFileSync } from 'node:child_process';
import { KAFKA_VERSION, requireKafka } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';
import { CLIENTS, PYTHON_CLIENTS, type Client } from './clients.ts';
import type { StreamOptions } from './options.ts';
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
  start(): Promise<MeasuredSystem>;
}

const commonSettings = ({ replicas }: StreamOptions): readonly string[] => [
  `min.insync.replicas=${Math.min(2, replicas)}`,
  `log.segment.delete.delay.ms=${DELETE_DELAY_MS}`,
];

const selectClients = ({ clients, loads }: StreamOptions, possible: readonly Client[]): readonly Client[] =>
  clients.filter(
    (client) => possible.includes(client) && CLIENTS[client].loads.some((load) => loads.includes(load)),
  );

const versionOf = (node: string): string =>
  execFileSync(node, ['--version'], { encoding: 'utf8' }).trim().slice(1);

function tidemarkPlans(options: StreamOptions): readonly SystemPlan[] {
  const { brokers, nodes, before, fsync, hostBrokers } = options;
  const builds: readonly { label: string; node?: string; before?: string }[] = [
    ...[process.execPath, ...nodes].map((node) => ({ label: `Tidemark, Node ${versionOf(node)}`, node })),
    ...(before === undefined ? [] : [{ label: `Before, Node ${process.versions.node}`, before }]),
  ];
  return builds.flatMap(({ label, ...build }) =>
    (hostBrokers ?? [1]).map((brokersPerHost) => {
      const host = hostBrokers === undefined ? [] : [`host.brokers=${brokersPerHost}`];
      const settings = [
        ...commonSettings(options),
        `flush.policy=${fsync ? 'ack' : 'os'}`,
        'logging.level=error',
        ...host,
        ...brokerTlsSettings(options),
        ...options.settings,
      ];
      return {
        name: [label, ...host].join(', '),
        brokersPerHost,
        clients: selectClients(options, ['franz-go', 'grpc', 'go', 'node', ...PYTHON_CLIENTS]),
        checkout: build.before,
        maxWarmSeconds: options.warmTidemark,
        start: () =>
          startTidemark({ ...build, brokers, maxSeconds: MAX_SECONDS, kafkaListener: true, settings }),
      };
    }),
  );
}

const kafkaPlan = (options: StreamOptions): SystemPlan => ({
  name: `Apache Kafka ${KAFKA_VERSION}`,
  brokersPerHost: 1,
  clients: selectClients(options, ['franz-go', 'kafkajs']),
  maxWarmSeconds: options.warm,
  start: async () => {
    requireKafka();
    const flush = options.fsync ? ['log.flush.interval.messages=1'] : [];
    return startKafka(options.brokers, MAX_SECONDS, [...commonSettings(options), ...flush]);
  },
});

export function systemPlans(options: StreamOptions): readonly SystemPlan[] {
  const plans = [...tidemarkPlans(options), ...(options.kafka ? [kafkaPlan(options)] : [])].filter(
    ({ clients }) => clients.length > 0,
  );
  return plans.map((plan, at) => {
    const earlier = plans.slice(0, at).filter(({ name }) => name === plan.name).length;
    return earlier === 0 ? plan : { ...plan, name: `${plan.name} (${earlier + 1})` };
  });
}
