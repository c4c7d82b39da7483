// Real Kafka clients against a server: kafkajs, and where they are installed kcat (C) and kafka-python, as
// Debian packages them.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'chai';
import { CompressionTypes, Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { needs } from '../../requirements.ts';
import { Authority } from '../certificates.ts';
import { startServer, type ServerProcess } from '../start-server.ts';

/** Debian's, which finds the packages that were installed with apt. */
const PYTHON = '/usr/bin/python3';
/** Two members of a group, one after the other: the second continues where the first has committed. */
const PYTHON_GROUP = `
import sys
from kafka import KafkaConsumer, KafkaProducer
server = sys.argv[1]
producer = KafkaProducer(bootstrap_servers=server, acks='all', compression_type='gzip')
for value in (b'1', b'2', b'3'):
    sent = producer.send('from-python', key=b'k', value=value, headers=[('h', b'x')]).get(timeout=10)
    print(sent.topic, sent.offset)
producer.close()
for count in (2, 1):
    consumer = KafkaConsumer('from-python', bootstrap_servers=server, group_id='python', auto_offset_reset='earliest',
                             enable_auto_commit=False, max_poll_records=count, consumer_timeout_ms=10000)
    for _ in range(count):
        record = next(consumer)
        print(record.offset, record.key, record.value, record.headers)
    consumer.commit()
    consumer.close()
`;

const LISTENERS = 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,KAFKA_USERS://127.0.0.1:0,HTTP://127.0.0.1:0';

async function run(command: string, args: readonly string[], input = ''): Promise<string> {
  const process = spawn(command, args);
  process.stdin.end(input);
  const [stdout, stderr, [code]] = await Promise.all([
    text(process.stdout),
    text(process.stderr),
    once(process, 'close') as Promise<[number]>,
  ]);
  expect(code, stderr).to.equal(0);
  return stdout;
}

const hasKcat = spawnSync('kcat', ['-V']).error === undefined;

describe('Kafka clients', () => {
  let server: ServerProcess;
  let address: string;

  before(async () => {
    server = await startServer({
      settings: {
        listeners: LISTENERS,
        'listener.security.protocol.map': 'KAFKA_USERS:SASL_PLAINTEXT',
        'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
        'auto.create.topics.enable': 'true',
      },
    });
    address = server.listeners.KAFKA!;
  });
  after(() => server.dispose());

  const kafkajs = (sasl?: SASLOptions): Kafka => {
    const broker =
      sasl === undefined ? address : (server.listeners as unknown as Record<string, string>)['KAFKA_USERS']!;
    const retry = { retries: 1 };
    return new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, retry, ...(sasl && { sasl }) });
  };

  it('kafkajs writes keys, headers and gzip, and Tidemark’s own client reads them', async () => {
    const producer = kafkajs().producer();
    await producer.connect();
    const [sent] = await producer.send({
      topic: 'from-kafkajs',
      compression: CompressionTypes.GZIP,
      messages: [
        // kafkajs writes this timestamp into the header of the batch, although the next record has a later
        // one.
        { key: 'a', value: '1', headers: { one: 'eins' }, timestamp: '1700000000000' },
        { key: 'b', value: null },
      ],
    });
    await producer.disconnect();
    expect(sent).to.include({ errorCode: 0, baseOffset: '0' });
    const read = await server.cli(['consume', 'from-kafkajs', '--from', 'start', '-e', '-o', 'jsonl']);
    expect(read.stderr).to.equal('');
    const [first, second] = read.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as object);
    expect(first).to.deep.include({ key: 'a', value: '1', headers: { one: 'eins' } });
    expect(second).to.deep.include({ key: 'b', value: null });
  });

  it('schedule records with a header, and receive them when they are due @extended', async () => {
    const topic = 'scheduled';
    const producer = kafkajs().producer();
    await producer.connect();
    const headers = { 'tidemark.delay.ms': '600' };
    // A batch with both kinds of records, and one with scheduled records only.
    await producer.send({ topic, messages: [{ value: 'now' }, { value: 'later', headers }] });
    await producer.send({ topic, messages: [{ value: 'last', headers }] });
    await producer.disconnect();
    const consumer = kafkajs().consumer({ groupId: topic, maxWaitTimeInMs: 200 });
    const startedMs = performance.now();
    let fetches = 0;
    consumer.on(consumer.events.FETCH, () => (fetches += 1));
    await consumer.connect();
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    const values: string[] = [];
    await new Promise<void>((resolve) => {
      void consumer.run({
        eachMessage: ({ message }) => {
          values.push(String(message.value));
          if (values.length === 3) resolve();
          return Promise.resolve();
        },
      });
    });
    await consumer.disconnect();
    expect(values).to.deep.equal(['now', 'later', 'last']);
    // It waits at the control records instead of requesting them again and again.
    expect(fetches).to.be.below(20 + (performance.now() - startedMs) / 100);
  });

  describe('with a password', () => {
    before(async () => {
      for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512']) {
        const made = await server.cli(['user', 'create', 'ann', '--mechanism', mechanism], 'secret\n');
        expect(made.code, made.stderr).to.equal(0);
      }
    });

    for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512'] as const) {
      it(`kafkajs authenticates with ${mechanism}, and is rejected with a wrong one`, async () => {
        const login = async (password: string): Promise<number> => {
          const admin = kafkajs({ mechanism, username: 'ann', password }).admin();
          try {
            await admin.connect();
            return (await admin.fetchTopicMetadata({ topics: [] })).topics.length;
          } finally {
            await admin.disconnect();
          }
        };
        expect(await login('secret')).to.be.a('number');
        const rejected = await login('wrong').catch((error: unknown) => error);
        expect(rejected).to.be.an('error').with.property('message').that.contains('authentication failed');
      });
    }

    it('kcat authenticates with scram-sha-256, also before librdkafka 2.6.1 @extended', async function () {
      needs(this, 'kcat', hasKcat);
      const login = ['sasl.mechanism=SCRAM-SHA-256', 'sasl.username=ann', 'sasl.password=secret'];
      const settings = ['security.protocol=SASL_PLAINTEXT', ...login].flatMap((each) => ['-X', each]);
      const users = (server.listeners as unknown as Record<string, string>)['KAFKA_USERS']!;
      expect(await run('kcat', ['-b', users, '-m', '10', '-L', ...settings])).to.contain('1 brokers');
    });
  });

  it('kafkajs authenticates with a certificate, which the ACLs know @extended', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'tidemark-kafka-tls-'));
    const authority = new Authority(folder, 'authority');
    const node = authority.issue({ commonName: 'node-1', names: ['127.0.0.1'] });
    const operator = authority.issue({ commonName: 'operator' });
    const secured = await startServer({
      settings: {
        listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0',
        'listener.security.protocol.map': 'KAFKA:SSL',
        'listener.name.kafka.ssl.client.auth': 'required',
        'ssl.keystore.location': node.certificate,
        'ssl.keystore.key.location': node.key,
        'ssl.truststore.location': authority.file,
        'authorizer.class.name': 'StandardAuthorizer',
        'super.users': 'User:CN=operator,O=Test',
        'auto.create.topics.enable': 'true',
      },
    });
    try {
      const read = (file: string): string => readFileSync(file, 'utf8');
      const ssl = { ca: read(authority.file), cert: read(operator.certificate), key: read(operator.key) };
      const brokers = [secured.listeners.KAFKA!];
      const producer = new Kafka({ brokers, ssl, logLevel: logLevel.NOTHING }).producer();
      await producer.connect();
      const [sent] = await producer.send({ topic: 'secured', messages: [{ value: '1' }] });
      await producer.disconnect();
      expect(sent).to.include({ errorCode: 0, baseOffset: '0' });
      const stranger = new Kafka({
        brokers,
        ssl: { ca: ssl.ca },
        logLevel: logLevel.NOTHING,
        retry: { retries: 0 },
      }).producer();
      expect(await stranger.connect().catch((error: unknown) => error)).to.be.an('error');
    } finally {
      await secured.dispose();
      rmSync(folder, { recursive: true, force: true });
    }
  });

  it('kafka-python writes, and reads in a group @extended', async function () {
    needs(this, 'kafka-python', spawnSync(PYTHON, ['-c', 'import kafka']).status === 0);
    const printed = await run(PYTHON, ['-c', PYTHON_GROUP, address]);
    const record = (offset: number): string => `${offset} b'k' b'${offset + 1}' [('h', b'x')]`;
    const sent = [0, 1, 2].map((offset) => `from-python ${offset}`);
    expect(printed.trim().split('\n')).to.deep.equal([...sent, ...[0, 1, 2].map(record)]);
  });

  describe('kcat @extended', () => {
    const kcat = (args: readonly string[], input = ''): Promise<string> =>
      run('kcat', ['-b', address, '-m', '10', ...args], input);
    const lines = Array.from({ length: 1000 }, (_, at) => `${at}`).join('\n') + '\n';

    before(function () {
      needs(this, 'kcat', hasKcat);
    });

    it('receives scheduled records when they are due', async () => {
      const producer = kafkajs().producer();
      await producer.connect();
      const [topic, headers] = ['scheduled-for-kcat', { 'tidemark.delay.ms': '100' }];
      await producer.send({ topic, messages: [{ value: 'now' }, { value: 'later', headers }] });
      await producer.send({ topic, messages: [{ value: 'last', headers }] });
      await producer.disconnect();
      expect(await kcat(['-C', '-t', topic, '-o', 'beginning', '-c', '3', '-q'])).to.equal(
        'now\nlater\nlast\n',
      );
    });

    for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
      it(`writes and reads with ${codec}`, async () => {
        const topic = `kcat-${codec}`;
        await kcat(['-P', '-t', topic, '-p', '0', '-X', `compression.codec=${codec}`], lines);
        expect(await kcat(['-C', '-q', '-e', '-t', topic, '-p', '0', '-X', 'check.crcs=true'])).to.equal(
          lines,
        );
      });
    }

    it('reads from a time', async () => {
      await kcat(['-P', '-t', 'times', '-p', '0'], 'a\n');
      expect(await kcat(['-Q', '-t', 'times:0:1'])).to.contain('times [0] offset 0');
    });
  });
});
