// The systems that the options select, with their names and settings.
import { execFileSync } from 'node:child_process';
import { KAFKA_VERSION, requireKafka } from '../kafka-jars.ts';
import { startKafka } from '../kafka-system.ts';
import type { MeasuredSystem } from '../system.ts';
import { startTidemark } from '../tidemark-system.ts';
import type { StreamOptions } from './options.ts';

const MAX_SECONDS = 120;

type SystemOptions = Pick<
  StreamOptions,
  'before' | 'brokers' | 'fsync' | 'hostBrokers' | 'kafka' | 'nodes' | 'replicas' | 'settings'
>;

export interface SystemPlan {
  /** Unique within a run. */
  readonly name: string;
  readonly brokersPerHost: number;
  start(): Promise<MeasuredSystem>;
}

const commonSettings = ({ replicas }: SystemOptions): readonly string[] => [
  `min.insync.replicas=${Math.min(2, replicas)}`,
  // Otherwise the files of one load are deleted during a later one.
  'log.segment.delete.delay.ms=0',
];

const versionOf = (node: string): string =>
  execFileSync(node, ['--version'], { encoding: 'utf8' }).trim().slice(1);

function tidemarkPlans(options: SystemOptions): readonly SystemPlan[] {
  const { brokers, nodes, before, fsync, hostBrokers } = options;
  const builds = [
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
        ...options.settings,
      ];
      return {
        name: [label, ...host].join(', '),
        brokersPerHost,
        start: () =>
          startTidemark({ ...build, brokers, maxSeconds: MAX_SECONDS, kafkaListener: true, settings }),
      };
    }),
  );
}

const kafkaPlan = (options: SystemOptions): SystemPlan => ({
  name: `Kafka ${KAFKA_VERSION}`,
  brokersPerHost: 1,
  start: async () => {
    requireKafka();
    const flush = options.fsync ? ['log.flush.interval.messages=1'] : [];
    return startKafka(options.brokers, MAX_SECONDS, [...commonSettings(options), ...flush]);
  },
});

export function systemPlans(options: SystemOptions): readonly SystemPlan[] {
  const plans = [...tidemarkPlans(options), ...(options.kafka ? [kafkaPlan(options)] : [])];
  return plans.map((plan, at) => {
    const earlier = plans.slice(0, at).filter(({ name }) => name === plan.name).length;
    return earlier === 0 ? plan : { ...plan, name: `${plan.name} (${earlier + 1})` };
  });
}
