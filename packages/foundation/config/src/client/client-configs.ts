// The settings of producers, consumers and the admin client, with Kafka's names and defaults. Broker
// addresses are not a setting: clients take them in the `brokers` option.

import { MAX_INT32 } from '@tidemark/core';
import { configTable, type Config, type ConfigRule, type ConfigTable } from '../config.ts';
import { boolean, int, list, long, oneOf, string } from '../descriptor.ts';
import { validateOffsetReset } from '../group/offset-reset.ts';
import { NO_LIMIT } from '../no-limit.ts';
import {
  unsupportedClientSecurityHints,
  checkClientSecurity,
  clientSecuritySpecs,
} from './client-security-configs.ts';
import { otherClientSettingNames } from './other-client-setting-names.ts';

const MIB = 1_048_576;
const scope = 'client';

const clientSpecs = {
  'client.id': string('', {
    scope,
    doc: 'A name that identifies this client in the logs and metrics of the brokers.',
  }),
  'request.timeout.ms': int(30_000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'How long to wait for the response to a request before it fails.',
  }),
  'retry.backoff.ms': long(100, {
    scope,
    unit: 'ms',
    doc: 'How long to wait before the first retry of a failed request. The delay doubles with each further failure.',
  }),
  'retry.backoff.max.ms': long(1000, { scope, unit: 'ms', doc: 'The maximum delay between two retries.' }),
  'reconnect.backoff.ms': long(50, {
    scope,
    unit: 'ms',
    doc: 'How long to wait before the first attempt to restore a lost connection.',
  }),
  'reconnect.backoff.max.ms': long(1000, {
    scope,
    unit: 'ms',
    doc: 'The maximum delay between two connection attempts.',
  }),
  'socket.connection.setup.timeout.ms': long(10_000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'How long to wait for a connection to be established before trying again. The time for the DNS lookup is added.',
  }),
  'metadata.max.age.ms': long(300_000, {
    scope,
    unit: 'ms',
    doc: 'How often to refresh the metadata even if nothing seems to have changed.',
  }),
  'bootstrap.timeout.ms': long(3000, {
    scope,
    own: true,
    unit: 'ms',
    noLimit: -1,
    doc: 'How long a new client tries to connect if none of the addresses in `brokers` accepts connections. After that, its calls fail with the cause for each address. It no longer applies once a broker has responded. Raise it for applications that start before their cluster. -1: no limit.',
  }),
  'unknown.topic.timeout.ms': long(2000, {
    scope,
    own: true,
    unit: 'ms',
    noLimit: -1,
    doc: 'How long a call waits for a topic that does not exist, in case it was just created. The timeout of the call, such as max.block.ms, also applies. -1: only the timeout of the call applies.',
  }),
  ...clientSecuritySpecs,
};

const rangeRule: ConfigRule<typeof clientSpecs> = (config) =>
  (['retry', 'reconnect'] as const).flatMap((kind) => {
    const [first, longest] = [`${kind}.backoff.ms`, `${kind}.backoff.max.ms`] as const;
    if (config.get(first) <= config.get(longest)) return [];
    // If only the initial backoff is set, it is also the maximum (KIP-580).
    if (!config.isSet(longest)) return [];
    return [
      config.problem(first, `is above ${longest} (${config.get(longest)})`, `Lower it, or raise ${longest}.`),
    ];
  });

const producerSpecs = {
  ...clientSpecs,
  acks: oneOf(['all', '-1', '1', '0'], 'all', {
    scope,
    doc: 'The acknowledgment that the producer waits for: `all` (or `-1`) from every in-sync replica, `1` from the leader only, `0` none.',
  }),
  'enable.idempotence': boolean(true, {
    scope,
    derivedDefault: 'true, unless acks, retries or max.in.flight.requests.per.connection do not allow it',
    doc: 'Whether the broker detects retried batches, so that each batch is stored once and in order.',
  }),
  'not.enough.replicas.timeout.ms': long(NO_LIMIT, {
    scope,
    own: true,
    unit: 'ms',
    noLimit: -1,
    doc: 'How long a record is retried while the leader refuses it because fewer than min.insync.replicas are in sync. It then fails with NOT_ENOUGH_REPLICAS, and was not stored. -1: only delivery.timeout.ms applies.',
  }),
  'linger.ms': long(5, {
    scope,
    unit: 'ms',
    doc: 'How long to wait for more records before a batch is sent. A higher value makes larger batches but adds latency.',
  }),
  'batch.size': int(16_384, {
    scope,
    unit: 'bytes',
    doc: 'The size at which a batch is sent immediately. A larger record is sent in a batch of its own. Unless you set it, the batches of an idempotent producer grow up to 512 KiB or 512 records when their partition has no room for more batches in flight.',
  }),
  'buffer.memory': long(32 * MIB, {
    scope,
    min: 1,
    unit: 'bytes',
    doc: 'The maximum total size of records that are not yet acknowledged. When it is reached, send() blocks for up to max.block.ms.',
  }),
  'max.block.ms': long(60_000, {
    scope,
    unit: 'ms',
    doc: 'How long send() waits for metadata and buffer memory before it fails.',
  }),
  'max.in.flight.requests.per.connection': int(5, {
    scope,
    min: 1,
    doc: 'The maximum number of unacknowledged batches per partition. With more than 5, the broker cannot detect duplicates.',
  }),
  retries: int(MAX_INT32, {
    scope,
    doc: 'How often to retry a batch after a temporary failure. delivery.timeout.ms also limits the retries.',
  }),
  'delivery.timeout.ms': int(120_000, {
    scope,
    unit: 'ms',
    doc: 'The maximum time from send() until a record is acknowledged or fails, including retries.',
  }),
  'max.request.size': int(MIB, {
    scope,
    unit: 'bytes',
    doc: 'The maximum size of a request after compression. This also limits the size of a record. Larger batches are split.',
  }),
  'compression.type': oneOf(['none', 'gzip', 'snappy', 'lz4', 'zstd'], 'none', {
    scope,
    doc: 'The compression of record batches.',
  }),
  'partitioner.adaptive.partitioning.enable': boolean(true, {
    scope,
    doc: 'Whether to send fewer records without a key to partitions on slow brokers (KIP-794).',
  }),
  'partitioner.availability.timeout.ms': long(0, {
    scope,
    unit: 'ms',
    doc: 'If a broker accepts no batches for this time although some are waiting, records without a key go to other brokers. 0 disables this. Requires partitioner.adaptive.partitioning.enable.',
  }),
  'transactional.id': string('', {
    scope,
    doc: 'Enables transactions. A producer replaces earlier producers with the same ID and aborts their open transaction, so each running producer needs an ID of its own. Use the same ID again after a restart.',
  }),
  'transactional.id.prefix': string('', {
    own: true,
    scope,
    doc: 'The first part of transactional.id, which all producers of an application share, such as billing-. A producer with onPreparedTransaction then also decides about prepared transactions that other producers with this prefix have left behind. By default, it decides only about its own.',
  }),
  'transaction.timeout.ms': int(60_000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'How long a transaction may be open before the brokers abort it, up to their transaction.max.timeout.ms. Consumers with isolation.level=read_committed wait for open transactions.',
  }),
};
export type ProducerSpecs = typeof producerSpecs;
type ProducerConfig = Config<ProducerSpecs>;

const canBeIdempotent = (config: ProducerConfig) =>
  (config.get('acks') === 'all' || config.get('acks') === '-1') &&
  config.get('retries') > 0 &&
  config.get('max.in.flight.requests.per.connection') <= 5;

const producerRules: readonly ConfigRule<ProducerSpecs>[] = [
  rangeRule as unknown as ConfigRule<ProducerSpecs>,
  checkClientSecurity as unknown as ConfigRule<ProducerSpecs>,
  (config) =>
    !config.get('enable.idempotence') || canBeIdempotent(config)
      ? []
      : [
          config.problem(
            'enable.idempotence',
            `requires acks=all, retries above 0 and max.in.flight.requests.per.connection of at most 5, but they are ${config.get('acks')}, ${config.get('retries')} and ${config.get('max.in.flight.requests.per.connection')}`,
            'Change them, or set enable.idempotence=false.',
          ),
        ],
  (config) =>
    config.get('transactional.id') === '' || config.get('enable.idempotence')
      ? []
      : [
          config.problem(
            'transactional.id',
            `requires enable.idempotence=true, which is off with acks=${config.get('acks')}, retries=${config.get('retries')} and max.in.flight.requests.per.connection=${config.get('max.in.flight.requests.per.connection')}`,
            'Use the defaults of these settings, or remove transactional.id.',
          ),
        ],
  (config) =>
    config.get('transactional.id').startsWith(config.get('transactional.id.prefix'))
      ? []
      : [
          config.problem(
            'transactional.id.prefix',
            `is not the beginning of transactional.id, which is "${config.get('transactional.id')}"`,
            'Use the part of transactional.id that all producers of the application share.',
          ),
        ],
  (config) => {
    const least = config.get('linger.ms') + config.get('request.timeout.ms');
    if (config.get('delivery.timeout.ms') >= least) return [];
    const sum = least === NO_LIMIT ? 'no limit' : String(least);
    const cause = `is below linger.ms + request.timeout.ms (${sum}), so there is no time for even one attempt`;
    const remedy =
      least === NO_LIMIT ? 'Set a limit for linger.ms.' : `Set at least ${sum}, or lower one of the two.`;
    return [config.problem('delivery.timeout.ms', cause, remedy)];
  },
  (config) =>
    config.get('buffer.memory') >= config.get('batch.size')
      ? []
      : [
          config.problem(
            'buffer.memory',
            `is below batch.size (${config.get('batch.size')}), so not even one batch would fit`,
            'Raise it, or lower batch.size.',
          ),
        ],
];

const useBrokers = 'Use the `brokers` option of the client, outside `config`.';
const useFunction = (option: string): string =>
  `Use the \`${option}\` option of the client, outside \`config\`, with a function.`;
const clientElsewhere = {
  ...unsupportedClientSecurityHints,
  'bootstrap.servers': useBrokers,
  'metadata.broker.list': useBrokers,
  brokers: useBrokers,
};

export const producerConfigs = configTable<ProducerSpecs>({
  title: 'producer',
  specs: producerSpecs,
  synonyms: otherClientSettingNames,
  // As in Kafka (KIP-679), acks=1 disables idempotence unless enable.idempotence is set explicitly.
  derived: { 'enable.idempotence': canBeIdempotent },
  rules: producerRules,
  elsewhere: {
    ...clientElsewhere,
    'key.serializer': useFunction('keySerializer'),
    'value.serializer': useFunction('valueSerializer'),
    'partitioner.class': useFunction('partitioner'),
    'min.insync.replicas': 'It belongs to the topic: tidemark topic alter TOPIC --set min.insync.replicas=N',
  },
});

const consumerSpecs = {
  ...clientSpecs,
  'fetch.min.bytes': int(1, {
    scope,
    unit: 'bytes',
    doc: 'The minimum amount of data for a fetch response. If less is available, the broker waits for up to fetch.max.wait.ms.',
  }),
  'fetch.max.wait.ms': int(500, {
    scope,
    unit: 'ms',
    doc: 'How long the broker waits for fetch.min.bytes before it responds.',
  }),
  'fetch.max.bytes': int(50 * MIB, {
    scope,
    min: 1,
    unit: 'bytes',
    doc: 'The maximum size of a fetch response. The first batch is returned even if it is larger.',
  }),
  'max.partition.fetch.bytes': int(MIB, {
    scope,
    min: 1,
    unit: 'bytes',
    doc: 'The maximum size of the data per partition in a fetch response. The first batch is returned even if it is larger.',
  }),
  'max.poll.records': int(500, {
    scope,
    min: 1,
    doc: 'The maximum number of records that one poll() returns.',
  }),
  'auto.offset.reset': string('latest', {
    scope,
    check: validateOffsetReset,
    doc: 'Where to start if there is no committed offset, or if it is no longer in the log: `latest` at the end, `earliest` at the beginning, `by_duration:PT1H` at the first record that is at most this old (ISO 8601, KIP-1106), `none` fails. `tidemark consume` starts at the beginning by default.',
  }),
  'isolation.level': oneOf(['read_uncommitted', 'read_committed'], 'read_uncommitted', {
    scope,
    doc: '`read_committed` returns only records of committed transactions and records outside of transactions. It stops at the first record of the oldest open transaction. `read_uncommitted` returns all records, including those of aborted transactions.',
  }),
  'check.crcs': boolean(true, {
    scope,
    doc: 'Whether to verify the CRC of each batch before its records are returned.',
  }),
  'default.api.timeout.ms': int(60_000, {
    scope,
    unit: 'ms',
    doc: 'How long a call such as a commit or a request for committed offsets may take, including retries.',
  }),
  'group.id': string('', {
    scope,
    doc: 'The consumer group of this consumer. The members of a group share the partitions of the subscribed topics, and the group stores the committed offsets. If empty, the consumer does not use a group.',
  }),
  'group.instance.id': string('', {
    scope,
    doc: 'Makes the consumer a static member (KIP-345), which can restart within session.timeout.ms without a rebalance. It must be unique in the group. If empty, the consumer is a dynamic member.',
  }),
  'group.protocol': oneOf(['classic', 'consumer'], 'consumer', {
    scope,
    doc: 'The group protocol. With `consumer` (KIP-848), the coordinator assigns the partitions, and a rebalance interrupts only the partitions that move. The brokers then define the timeouts (group.consumer.session.timeout.ms and group.consumer.heartbeat.interval.ms), and group.remote.assignor replaces partition.assignment.strategy. The settings session.timeout.ms, heartbeat.interval.ms and partition.assignment.strategy are accepted only with `classic`.',
  }),
  'group.remote.assignor': oneOf(['', 'uniform', 'range'], '', {
    scope,
    doc: 'The assignor of the coordinator if group.protocol is `consumer`. If the members disagree, the group uses the one that most of them name. If empty, the brokers choose.',
  }),
  'client.rack': string('', {
    scope,
    doc: 'The location of this consumer, like broker.rack. It reads from an in-sync replica in this rack if there is one, and from any replica while a partition has no leader. If group.protocol is `consumer`, the assignor `uniform` prefers partitions with a replica in this rack.',
  }),
  'session.timeout.ms': int(45_000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'If the coordinator receives no heartbeat from a member for this time, it reassigns the member’s partitions. It must be between group.min.session.timeout.ms and group.max.session.timeout.ms of the brokers.',
  }),
  'heartbeat.interval.ms': int(3000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'How often a member sends a heartbeat to the coordinator. The response also tells the member about rebalances.',
  }),
  'max.poll.interval.ms': int(300_000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'The maximum time between two polls. An application that takes longer to process its records loses its partitions. This is also how long a rebalance waits for the member.',
  }),
  'partition.assignment.strategy': list(['range', 'cooperative-sticky'], {
    scope,
    values: ['range', 'roundrobin', 'sticky', 'cooperative-sticky'],
    valuesNote: 'Use these names instead of Java class names.',
    doc: 'The supported assignment strategies, in order of preference. The group uses one that all members support. With only cooperative-sticky, a rebalance revokes only the partitions that move (KIP-429). With any other strategy in the list, all members stop consuming during a rebalance.',
  }),
  'enable.auto.commit': boolean(true, {
    scope,
    doc: 'Whether a group member commits the offsets of processed records automatically: every auto.commit.interval.ms, before it gives up partitions, and when it is closed.',
  }),
  'auto.commit.interval.ms': int(5000, {
    scope,
    min: 1,
    unit: 'ms',
    doc: 'How often offsets are committed if enable.auto.commit is true.',
  }),
};
export type ConsumerSpecs = typeof consumerSpecs;
export type ConsumerConfig = Config<ConsumerSpecs>;

const classicSettings = [
  'session.timeout.ms',
  'heartbeat.interval.ms',
  'partition.assignment.strategy',
] as const;

export const consumerConfigs = configTable<ConsumerSpecs>({
  title: 'consumer',
  specs: consumerSpecs,
  synonyms: otherClientSettingNames,
  rules: [
    rangeRule as unknown as ConfigRule<ConsumerSpecs>,
    checkClientSecurity as unknown as ConfigRule<ConsumerSpecs>,
    (config) =>
      config.get('fetch.min.bytes') <= config.get('fetch.max.bytes')
        ? []
        : [
            config.problem(
              'fetch.min.bytes',
              `is above fetch.max.bytes (${config.get('fetch.max.bytes')}), so no fetch could ever reach it`,
              'Lower it, or raise fetch.max.bytes.',
            ),
          ],
    (config) =>
      config.get('heartbeat.interval.ms') < config.get('session.timeout.ms')
        ? []
        : [
            config.problem(
              'heartbeat.interval.ms',
              `is not below session.timeout.ms (${config.get('session.timeout.ms')}), so every session would expire`,
              'Set at most a third of session.timeout.ms.',
            ),
          ],
    (config) =>
      config.get('group.id') !== '' || config.get('group.instance.id') === ''
        ? []
        : [config.problem('group.instance.id', 'is set, but group.id is not', 'Set group.id too.')],
    (config) =>
      config.get('group.protocol') === 'classic'
        ? []
        : classicSettings
            .filter((name) => config.isSet(name))
            .map((name) =>
              config.problem(
                name,
                'has no effect with group.protocol=consumer, which is the default',
                'Remove it, or set group.protocol=classic.',
              ),
            ),
    (config) =>
      config.get('partition.assignment.strategy').length > 0
        ? []
        : [config.problem('partition.assignment.strategy', 'is empty', 'Set at least one strategy.')],
  ],
  elsewhere: {
    ...clientElsewhere,
    'key.deserializer': useFunction('keyDeserializer'),
    'value.deserializer': useFunction('valueDeserializer'),
  },
});

const adminSpecs = {
  ...clientSpecs,
  'default.api.timeout.ms': int(60_000, {
    scope,
    unit: 'ms',
    doc: 'How long a call of the admin client may take, including retries.',
  }),
};
export type AdminSpecs = typeof adminSpecs;

export const adminConfigs: ConfigTable<AdminSpecs> = configTable<AdminSpecs>({
  title: 'admin client',
  specs: adminSpecs,
  synonyms: otherClientSettingNames,
  rules: [
    rangeRule as unknown as ConfigRule<AdminSpecs>,
    checkClientSecurity as unknown as ConfigRule<AdminSpecs>,
  ],
  elsewhere: clientElsewhere,
});

/** The settings that all clients have, including those of connections. */
export type ClientSpecs = typeof clientSpecs;
export type ClientConfig = Config<ClientSpecs>;
export const clientConfigs = configTable<ClientSpecs>({
  title: 'client',
  specs: clientSpecs,
  synonyms: otherClientSettingNames,
  elsewhere: clientElsewhere,
  rules: [rangeRule, checkClientSecurity as unknown as ConfigRule<ClientSpecs>],
});
