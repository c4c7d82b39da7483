// Configurations that were written for Kafka. kafka-defaults.json has the settings of Kafka 4.3.1 and their
// defaults, from its ConfigDefs.

import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import {
  advertisedListeners,
  brokerAdvertisedListeners,
  brokerConfigs,
  brokerListeners,
  checkBrokerOverrides,
  checkGroupOverrides,
  checkTopicOverrides,
  describeProblems,
  initialClusterId,
  listenerConfig,
  listenerProtocol,
  NO_LIMIT,
  nodeRole,
  resolveConfig,
  specOf,
  suggestionFor,
  topicConfigs,
  type BrokerConfig,
  type ConfigInputs,
} from '@tidemark/config';

const kafka = JSON.parse(readFileSync(new URL('kafka-defaults.json', import.meta.url), 'utf8')) as Record<
  'broker' | 'topic' | 'group',
  Record<string, string | null>
>;
const defaultsOf = (settings: Record<string, string | null>) =>
  new Map(Object.entries(settings).filter((entry): entry is [string, string] => entry[1] !== null));

const inputsOf = (lines: readonly string[], environment: ConfigInputs['environment'] = {}) => ({
  file: lines.join('\n'),
  environment,
});

function accepted(...given: Parameters<typeof inputsOf>) {
  const resolved = resolveConfig(brokerConfigs, inputsOf(...given));
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return { config: resolved.config, ignored: resolved.ignored.map(({ name }) => name) };
}

function errorOf(...given: Parameters<typeof inputsOf>): string {
  const resolved = resolveConfig(brokerConfigs, inputsOf(...given));
  return resolved.ok ? '' : describeProblems(resolved.problems);
}

const advertised = (config: BrokerConfig) =>
  advertisedListeners(brokerListeners(config), brokerAdvertisedListeners(config), 'box', new Map()).map(
    ({ name, host, port }) => `${name}://${host}:${port}`,
  );

const COMBINED = [
  'controller.listener.names=CONTROLLER',
  'listeners=PLAINTEXT://:9092,CONTROLLER://:9093',
  'controller.quorum.bootstrap.servers=localhost:9093',
];
const BROKER = [
  'process.roles=broker',
  'node.id=4',
  'controller.listener.names=CONTROLLER',
  'controller.quorum.voters=1@c1:9093',
];
const TLS = ['ssl.keystore.location=/c.pem', 'ssl.truststore.location=/a.pem'];

describe('the settings of Kafka', () => {
  it('are all known', () => {
    expect(Object.keys(kafka.broker).filter((name) => specOf(brokerConfigs, name) === undefined)).deep.equal(
      [],
    );
  });

  it('are accepted at their defaults', () => {
    const lines = [...defaultsOf(kafka.broker)].map(([name, value]) => `${name}=${value}`);
    const { ignored } = accepted([...lines.filter((line) => !line.startsWith('node.id=')), ...COMBINED]);
    expect(ignored).include.members(['num.io.threads', 'queued.max.request.bytes', 'ssl.keystore.type']);
    expect(checkTopicOverrides(defaultsOf(kafka.topic))).deep.equal([]);
    expect(checkGroupOverrides(defaultsOf(kafka.group))).deep.equal([]);
  });

  it('are rejected if they promise what Tidemark does not do', () => {
    const sasl = [
      ...COMBINED,
      'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    ];
    const tls = [...COMBINED, ...TLS, 'listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT'];
    for (const [base, line] of [
      [COMBINED, 'remote.log.storage.system.enable=true'],
      [COMBINED, 'authorizer.class.name=com.example.Authorizer'],
      [COMBINED, 'create.topic.policy.class.name=com.example.Policy'],
      [COMBINED, 'log.dirs=/a,/b'],
      [COMBINED, 'metadata.log.dir=/fast'],
      [sasl, 'sasl.enabled.mechanisms=GSSAPI'],
      [sasl, 'listener.name.plaintext.sasl.enabled.mechanisms=PLAIN'],
      [sasl, 'listener.name.plaintext.plain.sasl.jaas.config=a.PlainLoginModule required user_ann="secret";'],
      [tls, 'ssl.keystore.type=JKS'],
      [tls, 'ssl.cipher.suites=TLS_AES_256_GCM_SHA384'],
    ] as const) {
      expect(errorOf(base)).equal('');
      expect(errorOf([...base, line]), line)
        .contain(line.split('=')[0])
        .and.not.contain('secret');
    }
  });

  it('can be tuned at run time, but security settings of listeners cannot', () => {
    const check = (name: string, value: string) =>
      describeProblems(checkBrokerOverrides(new Map([[name, value]]), 'dynamic-broker'));
    expect(check('log.cleaner.threads', '2')).equal('');
    expect(check('listener.name.kafka.ssl.client.auth', 'required')).contain('cannot be changed at run time');
    expect(check('ssl.key.password', 'secret')).not.contain('secret');
  });

  it('have aliases that apply in Kafka’s order and show the value in effect', () => {
    const retentionMs = (...lines: string[]) => accepted(lines).config.get('log.retention.ms');
    expect(retentionMs('log.retention.hours=2')).equal(7_200_000);
    expect(retentionMs('log.retention.hours=-1')).equal(NO_LIMIT);
    expect(retentionMs('log.retention.minutes=1', 'log.retention.hours=2')).equal(60_000);
    expect(retentionMs('log.retention.ms=5', 'log.retention.minutes=1')).equal(5);
    expect(accepted(['broker.id=7']).config.get('node.id')).equal(7);
    expect(accepted(['node.id=7']).config.get('broker.id')).equal(7);
    expect(errorOf(['node.id=7', 'broker.id=8'])).contain('differs from node.id (7)');
    expect(accepted(['log.dirs=/a'], { KAFKA_LOG_DIR: '/b' }).config.get('log.dirs')).deep.equal(['/a']);
    expect(accepted([], { KAFKA_LOG_DIR: '/b' }).config.get('log.dirs')).deep.equal(['/b']);
  });

  it('may be repeated in a file of Kafka, where the last line counts', () => {
    expect(
      accepted([...COMBINED, 'num.partitions=1', 'num.partitions=3']).config.get('num.partitions'),
    ).equal(3);
  });

  it('raise the limits that depend on them', () => {
    expect(
      errorOf([
        'message.max.bytes=100000000',
        'socket.request.max.bytes=500000000',
        'fetch.max.bytes=500000000',
      ]),
    ).equal('');
  });

  it('never lead to a hint that deletes data', () => {
    for (const name of [
      'local.retention.ms',
      'log.retention.mins',
      'log.retention.days',
      'log.remote.retention.bytes',
    ]) {
      expect(suggestionFor(brokerConfigs, name).key, name).equal(undefined);
    }
    for (const name of ['log.local.retention.ms', 'retention.hours', 'remote.retention.ms']) {
      expect(suggestionFor(topicConfigs, name).key, name).equal(undefined);
    }
    expect(suggestionFor(topicConfigs, 'retension.ms').key).equal('retention.ms');
  });
});

describe('the listeners of Kafka', () => {
  it('make a single node of a combined one, with HTTP for the health check', () => {
    const { config } = accepted([...COMBINED, 'advertised.listeners=PLAINTEXT://:9092']);
    expect(advertised(config)).deep.equal([
      'KAFKA_PLAINTEXT://box:9092',
      'PEER://box:9093',
      'HTTP://127.0.0.1:9292',
    ]);
    expect(nodeRole(config).membership).equal('alone');
    expect(config.get('auto.create.topics.enable')).equal(true);
    expect(config.get('offsets.topic.replication.factor')).equal(1);
  });

  it('give a broker without the controller role a listener for other nodes', () => {
    const { config } = accepted([
      ...BROKER,
      'listeners=CLIENT://:9092,INTERNAL://:19092,GRPC://:9290',
      'advertised.listeners=CLIENT://localhost:29092,INTERNAL://b4:19092',
      'inter.broker.listener.name=INTERNAL',
      'listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL',
    ]);
    expect(advertised(config)).deep.equal([
      'KAFKA_CLIENT://localhost:29092',
      'KAFKA_INTERNAL://b4:19092',
      'CLIENT://box:9290',
      'PEER://b4:9291',
      'HTTP://127.0.0.1:9292',
    ]);
    expect(initialClusterId(config)).not.equal('');
  });

  it('keep their security settings', () => {
    const { config } = accepted([
      ...BROKER,
      ...TLS,
      'listeners=SASL_SSL://:9092',
      'listener.security.protocol.map=CONTROLLER:SSL',
      'listener.name.controller.ssl.client.auth=required',
      'node.principals=User:CN=node-*',
    ]);
    expect(listenerProtocol(config, 'KAFKA_SASL_SSL')).equal('SASL_SSL');
    expect(listenerProtocol(config, 'PEER')).equal('SSL');
    expect(listenerConfig(config, 'PEER', 'ssl.client.auth')).equal('required');
  });

  it('never fall back to less security', () => {
    expect(errorOf([...BROKER, 'listeners=EXTERNAL://:9092'])).contain(
      'no security protocol for the listener EXTERNAL',
    );
    const secured = [...BROKER, ...TLS, 'listeners=SSL://:9092'];
    expect(errorOf(secured)).contain('no security protocol for the listener CONTROLLER');
    expect(
      errorOf([
        ...secured,
        'listener.security.protocol.map=CONTROLLER:PLAINTEXT',
        'inter.broker.listener.name=SSL',
      ]),
    ).contain('brokers replicate on CONTROLLER, which does not use TLS');
    expect(errorOf([...COMBINED, 'listener.security.protocol.map=PEER:SSL'])).contain(
      'PEER is not among listeners',
    );
  });

  it('do not make a single node of a controller that lists others', () => {
    for (const servers of ['localhost:9094', 'localhost:9093,c2:9093', 'controllers:9093']) {
      const { config } = accepted([...COMBINED, `controller.quorum.bootstrap.servers=${servers}`]);
      expect(nodeRole(config).membership, servers).not.equal('alone');
    }
  });
});

describe('the variables of Kafka’s image', () => {
  const image = {
    KAFKA_NODE_ID: '3',
    KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:9092',
    CLUSTER_ID: 'abc',
  };

  it('override the file, but not Tidemark’s variables', () => {
    const environment = { ...image, KAFKA_NUM_PARTITIONS: '2', TIDEMARK_NUM_PARTITIONS: '4' };
    const { config } = accepted(['node.id=1'], environment);
    expect([config.get('node.id'), config.get('num.partitions'), config.get('cluster.id')]).deep.equal([
      3,
      4,
      'abc',
    ]);
    expect(config.get('listeners')).deep.equal(['PLAINTEXT://:9092']);
  });

  it('include some that are no settings', () => {
    const others = { KAFKA_HEAP_OPTS: '-Xmx1g', KAFKA_TOPIC: 'orders', KAFKA_NUM_IO_THREADS: '8' };
    const kubernetes = {
      KAFKA_PORT: 'tcp://10.0.0.1:9092',
      KAFKA_SERVICE_HOST: '10.0.0.1',
      KAFKA_SSL_PORT_9093_TCP: 'x',
    };
    expect(accepted([], { ...image, ...others, ...kubernetes }).ignored).members([
      'KAFKA_HEAP_OPTS',
      'KAFKA_TOPIC',
      'num.io.threads',
    ]);
  });

  it('are rejected if ignoring them could affect security or durability', () => {
    for (const variable of [
      'KAFKA_SSL_KEYSTORE_FILENAME',
      'KAFKA_MIN_INSYNC_REPLICA',
      'KAFKA_ZOOKEEPER_CONNECT',
      'KAFKA_OPTS',
    ]) {
      expect(errorOf([], { ...image, [variable]: '-Djava.security.auth.login.config=x' })).contain(variable);
    }
  });

  it('are not confused with those of a client application', () => {
    const { config } = accepted([], {
      KAFKA_SASL_PASSWORD: 'x',
      KAFKA_BOOTSTRAP_SERVERS: 'a:1',
      CLUSTER_ID: 'of-kubernetes',
    });
    expect(config.names()).deep.equal([]);
  });
});
