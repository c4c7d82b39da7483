import { expect } from 'chai';
import fc from 'fast-check';
import {
  adminConfigs,
  boolean,
  brokerConfigs,
  configNameOf,
  configTable,
  consumerConfigs,
  configDescriptors,
  describeProblems,
  environmentName,
  int,
  MAX_FINITE_LIMIT,
  NO_LIMIT,
  password,
  producerConfigs,
  resolveConfig,
  topicConfigs,
  type ConfigInputs,
} from '@tidemark/config';

function broker(inputs: ConfigInputs = {}) {
  const resolved = resolveConfig(brokerConfigs, inputs);
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return resolved.config;
}

function rejections(inputs: ConfigInputs): string[] {
  const resolved = resolveConfig(brokerConfigs, inputs);
  return resolved.ok ? [] : describeProblems(resolved.problems).split('\n');
}

describe('resolving a configuration', () => {
  it('uses the default of each setting if nothing is set', () => {
    const config = broker();
    expect(config.getInt('log.segment.bytes')).to.equal(1_073_741_824);
    expect(config.getBoolean('auto.create.topics.enable')).to.equal(false);
    expect(config.getString('flush.policy')).to.equal('ack');
    expect(config.getList('process.roles')).to.deep.equal(['broker', 'controller']);
    expect(config.source('log.segment.bytes').kind).to.equal('default');
    expect(config.isSet('log.segment.bytes')).to.equal(false);
  });

  it('resolves settings in this order: flag, environment variable, file, default', () => {
    const file = '# a node\nnum.partitions=2\nnode.id=2\nlog.retention.ms=2\n';
    const environment = { TIDEMARK_NUM_PARTITIONS: '3', TIDEMARK_NODE_ID: '3', PATH: '/bin' };
    const config = broker({
      file,
      fileName: 'server.properties',
      environment,
      flags: { 'num.partitions': '4' },
    });
    expect(config.get('num.partitions')).to.equal(4);
    expect(config.source('num.partitions').where).to.equal('flag --num.partitions');
    expect(config.get('node.id')).to.equal(3);
    expect(config.source('node.id').where).to.equal('environment variable TIDEMARK_NODE_ID');
    expect(config.get('log.retention.ms')).to.equal(2);
    expect(config.source('log.retention.ms').where).to.equal('server.properties:4');
    expect(config.get('log.retention.bytes')).to.equal(NO_LIMIT);
  });

  it('reports all problems with value, source and remedy', () => {
    const file = 'log.segment.bytes=12\n\nlog.retention.msec=1\nnum.partitions=many\n';
    expect(
      rejections({ file, fileName: 'server.properties', flags: { 'flush.policy': 'never' } }),
    ).to.deep.equal([
      'log.segment.bytes = "12" (server.properties:1): is below the minimum of 1048576. Use a whole number from 1048576 to 2147483647 (bytes), or with a unit, e.g. 50KiB.',
      'log.retention.msec = "1" (server.properties:3): unknown broker setting. Did you mean log.retention.ms?',
      'num.partitions = "many" (server.properties:4): is not a whole number. Use a whole number from 1 to 2147483647.',
      'flush.policy = "never" (flag --flush.policy): is not an allowed value. Use ack or os.',
    ]);
  });

  it('suggests a variable name for an unknown environment variable', () => {
    expect(rejections({ environment: { TIDEMARK_NUM_PARTITION: '3' } })).to.deep.equal([
      'num.partition = "3" (environment variable TIDEMARK_NUM_PARTITION): unknown broker setting. Did you mean TIDEMARK_NUM_PARTITIONS?',
    ]);
  });

  it('suggests replacements for unknown Kafka settings', () => {
    expect(rejections({ file: 'zookeeper.connect=zk:2181\n\nretention.ms=3' })).to.deep.equal([
      'zookeeper.connect = "zk:2181" (config file:1): unknown broker setting. Tidemark does not use ZooKeeper; remove it.',
      'retention.ms = "3" (config file:3): unknown broker setting. The broker setting is called log.retention.ms.',
    ]);
  });

  it('rejects an invalid value even if a flag overrides it', () => {
    expect(rejections({ file: 'node.id=-4', flags: { 'node.id': 4 } })).to.have.length(1);
  });

  it('rejects duplicate settings in the file', () => {
    expect(rejections({ file: 'node.id=1\nnode.id=2' })).to.deep.equal([
      'node.id (config file:2): is already set in line 1. Remove one of the two lines.',
    ]);
  });

  it('ignores variables that Kubernetes injects for a service named tidemark, and those listed by the caller', () => {
    const environment = {
      TIDEMARK_PORT: 'tcp://10.0.0.1:9290',
      TIDEMARK_SERVICE_HOST: '10.0.0.1',
      TIDEMARK_SERVICE_PORT_CLIENT: '9290',
      TIDEMARK_PORT_9290_TCP_ADDR: '10.0.0.1',
      TIDEMARK_HEADLESS_SERVICE_PORT: '9290',
      TIDEMARK_PROFILE: 'dev',
    };
    expect(rejections({ environment, ignoredVariables: ['TIDEMARK_PROFILE'] })).to.deep.equal([]);
    expect(rejections({ environment })).to.have.length(1);
  });

  it('reads Long.MAX_VALUE of Kafka as no limit and rejects larger values', () => {
    const most = broker({ file: 'log.flush.interval.messages=9223372036854775807' });
    expect(most.get('log.flush.interval.messages')).to.equal(NO_LIMIT);
    expect(most.shown('log.flush.interval.messages')).to.equal('9223372036854775807');
    expect(rejections({ file: 'log.flush.interval.messages=9223372036854775808' })).to.have.length(1);
  });

  it('treats all forms of "no limit" as the same value, but shows the original text', () => {
    const texts = ['9223372036854775807', '9007199254740991', '4503599627370496', '-1'];
    for (const text of texts) {
      const config = broker({ file: `log.retention.ms=${text}` });
      expect(config.get('log.retention.ms'), text).to.equal(NO_LIMIT);
      expect(config.shown('log.retention.ms')).to.equal(text);
    }
    expect(broker({ options: { 'log.retention.ms': NO_LIMIT } }).get('log.retention.ms')).to.equal(NO_LIMIT);
    expect(broker({}).get('log.retention.bytes')).to.equal(NO_LIMIT);
    expect(broker({}).shown('log.retention.bytes')).to.equal('-1');
    expect(rejections({ file: 'log.roll.ms=-1' }), 'only where Kafka allows it').to.have.length(1);
    expect(rejections({ file: 'log.cleaner.dedupe.buffer.size=9223372036854775807' })).to.have.length(1);
    const rate = broker({ file: 'log.cleaner.io.max.bytes.per.second=1.7976931348623157E308' });
    expect(rate.get('log.cleaner.io.max.bytes.per.second')).to.equal(NO_LIMIT);
  });

  it('has no finite limit that loses precision when it is added to a time', () => {
    const largest = broker({ file: `log.roll.ms=${MAX_FINITE_LIMIT}` }).get('log.roll.ms');
    expect(largest).to.equal(MAX_FINITE_LIMIT);
    const farFutureMs = 2 ** 52;
    expect(BigInt(farFutureMs + largest)).to.equal(BigInt(farFutureMs) + BigInt(largest));
    for (const table of [brokerConfigs, topicConfigs, producerConfigs, consumerConfigs, adminConfigs]) {
      for (const { name, default: value, max } of configDescriptors(table)) {
        for (const number of [value, max ?? 0]) {
          if (typeof number !== 'number' || number === NO_LIMIT) continue;
          expect(number, name).to.be.at.most(MAX_FINITE_LIMIT);
        }
      }
    }
  });

  it('does not accept property names of JavaScript objects', () => {
    expect(rejections({ file: 'constructor=1\n__proto__=2\ntoString=3' })).to.have.length(3);
  });
});

describe('secrets', () => {
  const table = configTable({
    title: 'test',
    specs: {
      'ssl.key.password': password('', { doc: 'A secret.' }),
      'pin.code': int(0, { min: 1000, sensitive: true, doc: 'A secret number.' }),
      plain: boolean(false, { doc: 'No secret.' }),
    },
  });
  const files: Readonly<Record<string, string>> = { '/run/secrets/key': ' hunter2 \n' };
  const readSecretFile = (path: string) => {
    const text = files[path];
    if (text === undefined) throw new Error(`no such file: ${path}`);
    return text;
  };

  it('are read from the file that a *_FILE variable names, without the final newline, and never shown', () => {
    const environment = { TIDEMARK_SSL_KEY_PASSWORD_FILE: '/run/secrets/key' };
    const resolved = resolveConfig(table, { environment, readSecretFile });
    if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
    expect(resolved.config.getString('ssl.key.password')).to.equal(' hunter2 ');
    expect(JSON.stringify(resolved.config.entries())).not.to.contain('hunter2');
  });

  it('are hidden in error messages, even after a mistyped name', () => {
    const file = 'pin.code=123\nssl.key.pasword=hunter2';
    const resolved = resolveConfig(table, { file });
    const text = resolved.ok ? '' : describeProblems(resolved.problems);
    expect(text).to.contain('[hidden]').and.to.contain('ssl.key.password?');
    expect(text).not.to.contain('123');
    expect(text).not.to.contain('hunter2');
  });

  it('are rejected if the file is unreadable or both variables are set', () => {
    const problem = (environment: Record<string, string>) => {
      const resolved = resolveConfig(table, { environment, readSecretFile });
      return resolved.ok ? '' : describeProblems(resolved.problems);
    };
    expect(problem({ TIDEMARK_SSL_KEY_PASSWORD_FILE: '/nowhere' })).to.contain('no such file: /nowhere');
    expect(
      problem({ TIDEMARK_SSL_KEY_PASSWORD_FILE: '/run/secrets/key', TIDEMARK_SSL_KEY_PASSWORD: 'x' }),
    ).to.contain('TIDEMARK_SSL_KEY_PASSWORD is set too');
    expect(problem({ TIDEMARK_PLAIN_FILE: '/run/secrets/key' })).to.contain('unknown test setting');
  });
});

describe('invalid settings', () => {
  it('do not result from defaults: min.insync.replicas depends on the replication factor', () => {
    expect(broker({ file: 'default.replication.factor=1' }).get('min.insync.replicas')).to.equal(1);
    expect(broker({ file: 'default.replication.factor=5' }).get('min.insync.replicas')).to.equal(2);
  });

  it('are rejected: a batch larger than a request', () => {
    expect(
      rejections({ file: 'message.max.bytes=200000000\nmax.inflated.batch.bytes=200000000' })[0],
    ).to.contain('socket.request.max.bytes');
  });

  it('are rejected if the largest request does not fit into the memory for clients', () => {
    const file = 'client.buffer.max.bytes=4000000';
    expect(rejections({ file: `${file}\nsocket.request.max.bytes=3000000` })[0]).to.contain(
      'the largest request must fit',
    );
  });

  it('are rejected in producers: idempotence without acks=all, unless idempotence is only the default', () => {
    const producer = (options: NonNullable<ConfigInputs['options']>) =>
      resolveConfig(producerConfigs, { options });
    const weak = producer({ acks: '1' });
    expect(weak.ok && weak.config.get('enable.idempotence')).to.equal(false);
    expect(producer({ acks: '1', 'enable.idempotence': true }).ok).to.equal(false);
    expect(producer({ 'max.in.flight.requests.per.connection': 6, 'enable.idempotence': true }).ok).to.equal(
      false,
    );
    expect(producer({ 'delivery.timeout.ms': 1000 }).ok).to.equal(false);
    expect(producer({ 'buffer.memory': 1000 }).ok).to.equal(false);
    expect(producer({ 'linger.ms': 20, 'compression.type': 'zstd', 'client.id': undefined }).ok).to.equal(
      true,
    );
  });

  it('get a suggestion if they are named as in other Kafka clients', () => {
    const remedies: readonly (readonly [string, string])[] = [
      ['linger', 'Did you mean linger.ms?'],
      ['lingerMs', 'Did you mean linger.ms?'],
      ['queue.buffering.max.ms', 'Did you mean linger.ms?'],
      ['request_timeout_ms', 'Did you mean request.timeout.ms?'],
      ['maxInFlightRequests', 'Did you mean max.in.flight.requests.per.connection?'],
      ['ssl', 'Did you mean security.protocol?'],
      ['bootstrapServers', 'Use the `brokers` option of the client, outside `config`.'],
      ['keySerializer', 'Use the `keySerializer` option of the client, outside `config`, with a function.'],
    ];
    for (const [name, remedy] of remedies) {
      const resolved = resolveConfig(producerConfigs, { options: { [name]: 5 } });
      expect(resolved.ok ? undefined : resolved.problems[0]?.remedy, name).to.equal(remedy);
    }
  });

  it('are rejected in consumers: fetch.min.bytes above the maximum', () => {
    expect(resolveConfig(consumerConfigs, { options: { 'fetch.min.bytes': 60_000_000 } }).ok).to.equal(false);
  });
});

describe('names of environment variables', () => {
  it('can be mapped to every setting and back', () => {
    for (const name of Object.keys(brokerConfigs.specs)) {
      expect(configNameOf(environmentName(name)), name).to.equal(name);
    }
    expect(environmentName('a.b_c-d')).to.equal('TIDEMARK_A_B__C___D');
    const segment = fc.stringMatching(/^[a-z0-9]{1,6}$/);
    fc.assert(
      fc.property(fc.array(fc.tuple(segment, fc.constantFrom('.', '_', '-'))), segment, (parts, last) => {
        const name = parts.map(([text, separator]) => text + separator).join('') + last;
        expect(configNameOf(environmentName(name))).to.equal(name);
      }),
    );
  });
});
