// The table of broker settings, with the rules that involve several settings.

import { configTable, type Config, type ConfigRule } from '../config.ts';
import type { ConfigSpec } from '../descriptor.ts';
import { aliasDefaults, checkAliases } from '../kafka/kafka-aliases.ts';
import { kafkaCompatibility } from '../kafka/kafka-compatibility.ts';
import { kafkaSpecOf } from '../kafka/kafka-settings.ts';
import type { ConfigProblem } from '../problem.ts';
import { listenerSpecOf } from '../security/security-configs.ts';
import { checkSecuritySettings } from '../security/security-rules.ts';
import { brokerSpecs, type BrokerConfig, type BrokerSpecs } from './broker-configs.ts';
import { defaultKafkaListeners, isKafkaConfig } from './broker-listeners.ts';
import { defaultHostId, checkHostSettings } from './host-layout.ts';
import { checkAdvertisedListeners, checkListenerNames } from './listener-rules.ts';
import { nodeRole, checkRoleListeners, checkNodeRole, checkSessionSettings } from './node-role.ts';
import { checkObjectStoreSettings } from './object-store-configs.ts';

const groupRules: readonly ConfigRule<BrokerSpecs>[] = [
  (config: Config<BrokerSpecs>) => {
    const longest = config.get('group.max.session.timeout.ms');
    return config.get('group.min.session.timeout.ms') <= longest
      ? []
      : [
          config.problem(
            'group.min.session.timeout.ms',
            `is above group.max.session.timeout.ms (${longest}), so no member could join`,
            'Lower it, or raise group.max.session.timeout.ms.',
          ),
        ];
  },
  (config: Config<BrokerSpecs>) => {
    const sessionTimeoutMs = config.get('group.consumer.session.timeout.ms');
    return config.get('group.consumer.heartbeat.interval.ms') < sessionTimeoutMs
      ? []
      : [
          config.problem(
            'group.consumer.heartbeat.interval.ms',
            `is not below group.consumer.session.timeout.ms (${sessionTimeoutMs}), so every member would be removed`,
            'Lower it, or raise group.consumer.session.timeout.ms.',
          ),
        ];
  },
];

const rules: readonly ConfigRule<BrokerSpecs>[] = [
  checkAliases,
  checkNodeRole,
  checkSessionSettings,
  checkHostSettings,
  (config) =>
    config.get('log.dirs').length === 1
      ? []
      : [config.problem('log.dirs', 'this version supports exactly one log directory', 'Set one directory.')],
  checkListenerNames,
  checkRoleListeners,
  checkAdvertisedListeners,
  ...groupRules,
  checkSecuritySettings,
  checkObjectStoreSettings,
  checkLargestRequestFits,
  (config) =>
    atLeast(
      config,
      'socket.request.max.bytes',
      'message.max.bytes',
      'a request must be able to hold one batch',
    ),
  (config) =>
    atLeast(
      config,
      'max.inflated.batch.bytes',
      'message.max.bytes',
      'a batch must still fit after decompression',
    ),
];

type SizeKey = 'socket.request.max.bytes' | 'max.inflated.batch.bytes' | 'message.max.bytes';

function atLeast(
  config: BrokerConfig,
  larger: SizeKey,
  smaller: SizeKey,
  why: string,
): readonly ConfigProblem[] {
  if (config.get(larger) >= config.get(smaller)) return [];
  const cause = `is below ${smaller} (${config.get(smaller)}), but ${why}`;
  return [config.problem(larger, cause, `Raise it to ${config.get(smaller)} or more, or lower ${smaller}.`)];
}

/**
 * Derives the default of `limit`, a limit that Kafka does not have. The default is raised to the setting
 * `size` if necessary, so that one message of that size always fits.
 */
const defaultOrSize =
  (limit: SizeKey, size: SizeKey) =>
  (config: BrokerConfig): number =>
    Math.max(brokerSpecs[limit].default as number, config.get(size));

/** A request takes memory twice: as it has arrived, and while its records are appended. */
const REQUEST_COPIES = 2;

function checkLargestRequestFits(config: BrokerConfig): readonly ConfigProblem[] {
  const requestBytes = config.get('socket.request.max.bytes');
  if (config.get('client.buffer.max.bytes') >= REQUEST_COPIES * requestBytes) return [];
  const cause = `is below twice socket.request.max.bytes (${requestBytes}), but the largest request must fit`;
  const remedy = `Raise it to ${REQUEST_COPIES * requestBytes} or more, or lower socket.request.max.bytes.`;
  return [config.problem('client.buffer.max.bytes', cause, remedy)];
}

/**
 * The default shrinks to fit into the limits that the operator has set, but not below `message.max.bytes`.
 */
function defaultRequestBytes(config: BrokerConfig): number {
  const bufferBytes = config.isSet('client.buffer.max.bytes')
    ? config.get('client.buffer.max.bytes')
    : Infinity;
  return Math.min(
    brokerSpecs['socket.request.max.bytes'].default as number,
    Math.max(Math.floor(bufferBytes / REQUEST_COPIES), config.get('message.max.bytes')),
  );
}

const defaultBufferBytes = (config: BrokerConfig): number =>
  Math.max(
    brokerSpecs['client.buffer.max.bytes'].default as number,
    REQUEST_COPIES * config.get('socket.request.max.bytes'),
  );

/** The smallest node still remembers about 20 producers. */
const MIN_PRODUCER_STATE_BYTES = 16 * 1024;

/**
 * The bytes of `state.max.bytes` that are reserved for producers. With a sixth, a node that is full of
 * replicas remembers about five producers for each.
 */
export const producerStateBytes = (config: BrokerConfig): number =>
  Math.max(MIN_PRODUCER_STATE_BYTES, Math.floor(config.get('state.max.bytes') / 6));

/** The bytes of `state.max.bytes` that are not reserved for producers. */
export const stateCapacityBytes = (config: BrokerConfig): number =>
  config.get('state.max.bytes') - producerStateBytes(config);

/** A single-node cluster can only have one replica. */
const oneIfAlone =
  (otherwise: number) =>
  (config: BrokerConfig): number =>
    nodeRole(config).membership === 'alone' ? 1 : otherwise;

const keys = {
  title: 'broker',
  specs: brokerSpecs,
  family: (name: string) => listenerSpecOf(name) ?? kafkaSpecOf(name),
};

export const brokerConfigs = configTable<BrokerSpecs>({
  ...keys,
  compatibility: kafkaCompatibility(keys),
  derived: {
    ...aliasDefaults,
    listeners: (config) =>
      isKafkaConfig(config)
        ? defaultKafkaListeners(config)
        : (brokerSpecs.listeners.default as readonly string[]),
    'remote.log.storage.system.enable': (config) => config.get('remote.log.storage.url') !== '',
    'host.id': defaultHostId,
    'auto.create.topics.enable': isKafkaConfig,
    'max.inflated.batch.bytes': defaultOrSize('max.inflated.batch.bytes', 'message.max.bytes'),
    'socket.request.max.bytes': defaultRequestBytes,
    'client.buffer.max.bytes': defaultBufferBytes,
    'offsets.topic.replication.factor': oneIfAlone(3),
    'transaction.state.log.replication.factor': oneIfAlone(3),
    'transaction.state.log.min.isr': oneIfAlone(2),
    'share.coordinator.state.topic.replication.factor': oneIfAlone(3),
    'share.coordinator.state.topic.min.isr': oneIfAlone(2),
    'min.insync.replicas': (config) => (config.get('default.replication.factor') >= 3 ? 2 : 1),
  },
  rules,
  elsewhere: {
    ...Object.fromEntries(
      Object.entries(brokerSpecs).flatMap(([name, { topicOverride = name }]: [string, ConfigSpec]) =>
        topicOverride === name ? [] : [[topicOverride, `The broker setting is called ${name}.`]],
      ),
    ),
    'leader.replication.throttled.replicas': 'This is a topic setting; set it on the topic.',
    'follower.replication.throttled.replicas': 'This is a topic setting; set it on the topic.',
    'zookeeper.connect': 'Tidemark does not use ZooKeeper; remove it.',
    'controlled.shutdown.max.retries': 'Use controlled.shutdown.timeout.ms.',
    'controlled.shutdown.retry.backoff.ms': 'Use controlled.shutdown.timeout.ms.',
  },
});
