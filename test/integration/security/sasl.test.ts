// A cluster with SASL users and TLS. An operator with a certificate creates users and their ACLs. Clients
// with a properties file produce and consume, and continue when their session expires.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Consumer, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { Channel, clusterService, tlsCredentials } from '@tidemark/grpc';
import { readTlsMaterial } from '@tidemark/net';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';
import { eventually } from '../../eventually.ts';
import { Authority, type Identity } from '../certificates.ts';
import {
  runCommand,
  runInProcess,
  startServer,
  type CommandResult,
  type ServerProcess,
} from '../start-server.ts';

describe('a cluster with SASL users @extended', () => {
  let folder: string;
  let authority: Authority;
  let operator: Identity;
  let server: ServerProcess;
  /** The admin client of the operator. */
  let library: Admin;
  let addresses: Readonly<Record<string, string>>;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-sasl-'));
    authority = new Authority(folder, 'authority');
    operator = authority.issue({ commonName: 'operator' });
    const node = authority.issue({ commonName: 'node-1', names: ['127.0.0.1'] });
    server = await startServer({
      settings: {
        listeners: 'CLIENT://127.0.0.1:0,CLIENT_ADMIN://127.0.0.1:0',
        'listener.security.protocol.map': 'CLIENT:SASL_SSL,CLIENT_ADMIN:SSL',
        'ssl.keystore.location': node.certificate,
        'ssl.keystore.key.location': node.key,
        'ssl.truststore.location': authority.file,
        'listener.name.client_admin.ssl.client.auth': 'required',
        'authorizer.class.name': 'StandardAuthorizer',
        'super.users': 'User:CN=operator,O=Test',
        'group.initial.rebalance.delay.ms': '0',
        'offsets.topic.num.partitions': '1',
      },
    });
    addresses = server.listeners as unknown as Readonly<Record<string, string>>;
    library = new Admin({
      brokers: [addresses['CLIENT_ADMIN']!],
      config: {
        'security.protocol': 'SSL',
        'ssl.truststore.location': authority.file,
        'ssl.keystore.location': operator.certificate,
        'ssl.keystore.key.location': operator.key,
      },
    });
  });

  after(async () => {
    await library.close();
    await server.dispose();
    rmSync(folder, { recursive: true, force: true });
  });

  const operate = (args: readonly string[], input?: string): Promise<CommandResult> =>
    runInProcess(
      [
        ...args,
        ...['--brokers', addresses['CLIENT_ADMIN']!, '--tls-ca', authority.file],
        ...['--tls-cert', operator.certificate, '--tls-key', operator.key],
      ],
      input,
    );
  const must = async (args: readonly string[], input?: string): Promise<string> => {
    const { code, stdout, stderr } = await operate(args, input);
    expect(stderr, args.join(' ')).to.equal('');
    expect(code).to.equal(0);
    return stdout;
  };

  const properties = (): string => join(folder, 'client.properties');
  const asAnn = (args: readonly string[], input?: string): Promise<CommandResult> =>
    runInProcess([...args, '--brokers', addresses['CLIENT']!, '--command-config', properties()], input);
  const asAnnIs = () => ({
    'security.protocol': 'SASL_SSL' as const,
    'sasl.username': 'ann',
    'sasl.password': 'secret',
    'ssl.truststore.location': authority.file,
  });

  it('enforces the ACLs that the operator creates', async () => {
    await library.topics.createMany([{ name: 'orders', partitions: 1 }]);
    await must(['user', 'create', 'ann'], 'secret\n');
    expect(await must(['user', 'list'])).to.contain('ann   SCRAM-SHA-256        4096');
    const jaas =
      'org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret";';
    writeFileSync(
      properties(),
      `security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=${jaas}\nssl.truststore.location=${authority.file}\n`,
    );
    const rejected = await asAnn(['produce', 'orders'], 'a\n');
    expect(rejected.code).to.equal(1);
    expect(rejected.stderr).to.contain('TOPIC_AUTHORIZATION_FAILED: User:ann may not describe topic orders');
    // Without permission to write, the brokers reject the request for a producer ID. The records must not
    // wait for it.
    await must(['acl', 'add', '--allow', 'User:ann', '--topic', 'orders', '--operation', 'read']);
    const reader = await asAnn(['produce', 'orders', '--timeout', '1h'], 'a\n');
    expect(reader.code).to.equal(1);
    expect(reader.stderr).to.contain(
      'TOPIC_AUTHORIZATION_FAILED: cannot write to topic orders: User:ann may not write to any topic',
    );
    await must(['acl', 'add', '--allow', 'User:ann', '--topic', 'other', '--operation', 'write']);
    expect((await asAnn(['produce', 'orders'], 'a\n')).stderr).to.contain(
      'TOPIC_AUTHORIZATION_FAILED: User:ann may not write to topic orders',
    );
    await must([
      'acl',
      'add',
      '--allow',
      'User:ann',
      '--topic',
      'orders',
      '--operation',
      'write',
      '--operation',
      'read',
    ]);
    expect(await must(['acl', 'list', '--topic', 'orders'])).to.match(/allow +User:ann +read +topic +orders/);
    const produced = await asAnn(['produce', 'orders'], 'a\nb\n');
    expect(produced.stderr).to.not.contain('error');
    expect(produced.code).to.equal(0);
    const consumed = await asAnn(['consume', 'orders', '--from', 'start', '-e', '-f', '%v\\n']);
    expect(consumed.stdout).to.equal('a\nb\n');
  });

  it('allows users to join groups that they may read, with the library and the command line', async () => {
    const join = () => {
      const consumer = new Consumer({
        brokers: [addresses['CLIENT']!],
        groupId: 'app',
        config: { ...asAnnIs(), 'auto.offset.reset': 'earliest' },
      });
      consumer.subscribe(['orders']);
      return consumer;
    };
    const outsider = join();
    const rejected = await outsider.poll({ timeoutMs: 60_000 }).then(
      (records) => `${records.length} records`,
      (error: unknown) => String(error),
    );
    expect(rejected).to.contain('GROUP_AUTHORIZATION_FAILED');
    await outsider.close();
    const who = { principal: 'User:ann', host: '*', permission: 'allow' };
    await library.security.createAcls([
      { ...who, resourceType: 'group', resourceName: 'ap', patternType: 'prefixed', operation: 'read' },
    ]);
    const member = join();
    const records = await member.poll({ timeoutMs: 20_000 });
    expect(records.map(({ value }) => Buffer.from(value!).toString())).to.deep.equal(['a', 'b']);
    await member.commit();
    await member.close();
    expect((await asAnn(['group', 'describe', 'app'])).stdout).to.match(/orders +0 +2 +2 +0/);
    const producer = new Producer({ brokers: [addresses['CLIENT']!], config: asAnnIs() });
    await producer.send({ topic: 'orders', value: 'c' });
    await producer.close();
    const rest = await asAnn(['consume', 'orders', '-g', 'app', '-e', '-f', '%v ']);
    expect(rest).to.include({ code: 0, stdout: 'c ' });
    // Permission to read does not include deletion.
    expect((await asAnn(['group', 'delete', 'app', '-y'])).stdout).to.contain('GROUP_AUTHORIZATION_FAILED');
  });

  it('sends new metadata to watchers, and allows authorized admin requests', async () => {
    const who = { principal: 'User:ann', host: '*', permission: 'allow' };
    await library.security.createAcls([
      { ...who, resourceType: 'topic', resourceName: 'mine', patternType: 'prefixed', operation: 'all' },
    ]);
    const material = readTlsMaterial({
      keystore: '',
      key: '',
      keyPassword: '',
      truststore: authority.file,
      versions: ['TLSv1.3'],
    });
    const channel = new Channel(addresses['CLIENT']!, {
      credentials: tlsCredentials({ material: () => material, verifyHostname: true }),
      login: { mechanism: 'SCRAM-SHA-256', user: 'ann', password: 'secret' },
    });
    const watch = channel.stream(clusterService.WatchMetadata);
    watch.on('error', () => undefined);
    const seen: (string | undefined)[] = [];
    watch.on('data', ({ metadata }: { metadata: { topics: { error: { name: string } | null }[] } }) => {
      seen.push(metadata.topics[0]!.error?.name);
    });
    watch.write({ topics: [{ name: 'mine-1' }] });
    watch.end();
    await eventually('the first response', () => (seen.length > 0 ? true : undefined));
    const admin = new Admin({ brokers: [addresses['CLIENT']!], config: asAnnIs() });
    await admin.topics.createMany([{ name: 'mine-1', partitions: 1 }]);
    await eventually('the new topic', () => (seen.length > 1 ? true : undefined));
    expect(seen.slice(0, 2)).to.deep.equal(['UNKNOWN_TOPIC_OR_PARTITION', undefined]);
    const [other] = await admin.topics.createMany([{ name: 'others', partitions: 1 }]);
    expect(String(other!.error)).to.contain('TOPIC_AUTHORIZATION_FAILED');
    await admin.close();
    channel.close();
  });

  it('stops a producer when its user is deleted', async () => {
    const producer = new Producer({
      brokers: [addresses['CLIENT']!],
      config: asAnnIs(),
    });
    await producer.send({ topic: 'orders', value: 'x' });
    expect(await must(['user', 'delete', 'ann'])).to.contain('no longer has a password');
    const failed = await (async () => {
      for (;;) await producer.send({ topic: 'orders', value: 'x' });
    })().catch((error: unknown) => String(error));
    expect(failed).to.match(/SASL_AUTHENTICATION_FAILED|TIMED_OUT|NETWORK_EXCEPTION/);
    await producer.close();
  });

  it('accepts the old password during a rotation until the operator discards it', async () => {
    await must(['user', 'create', 'bob'], 'old\n');
    await library.security.createAcls([
      {
        principal: 'User:bob',
        host: '*',
        permission: 'allow',
        operation: 'write',
        resourceType: 'topic',
        resourceName: 'orders',
        patternType: 'literal',
      },
    ]);
    const producerWith = (password: string): Producer =>
      new Producer({
        brokers: [addresses['CLIENT']!],
        config: {
          ...asAnnIs(),
          'sasl.username': 'bob',
          'sasl.password': password,
        },
      });
    const old = producerWith('old');
    await old.send({ topic: 'orders', value: 'x' });
    expect(await must(['user', 'rotate', 'bob', '--keep-old', '1d'], 'new\n')).to.match(
      /^user bob has a new password; the old one works until \d{4}-.*Z\n$/,
    );
    expect(await must(['user', 'list'])).to.match(/bob +SCRAM-SHA-256 +4096 +\d{4}-/);
    const current = producerWith('new');
    const another = producerWith('old');
    for (const producer of [old, current, another]) await producer.send({ topic: 'orders', value: 'x' });
    await must(['user', 'discard-old', 'bob']);
    expect(await must(['user', 'list'])).to.match(/bob +SCRAM-SHA-256 +4096 +-/);
    const failed = await (async () => {
      for (;;) await old.send({ topic: 'orders', value: 'x' });
    })().catch((error: unknown) => String(error));
    expect(failed).to.match(/SASL_AUTHENTICATION_FAILED|TIMED_OUT|NETWORK_EXCEPTION/);
    await current.send({ topic: 'orders', value: 'x' });
    for (const producer of [old, current, another]) await producer.close();
  });

  it('rejects a wrong password with a clear message', async () => {
    const args = ['-X', 'security.protocol=SASL_SSL', '-X', 'sasl.username=ann', '-X', 'sasl.password=wrong'];
    const { code, stderr } = await runCommand([
      ...[
        'cluster',
        'info',
        '--brokers',
        addresses['CLIENT']!,
        '-X',
        `ssl.truststore.location=${authority.file}`,
      ],
      ...args,
    ]);
    expect(code).to.equal(1);
    expect(stderr).to.contain('SASL_AUTHENTICATION_FAILED');
    // The message must not reveal whether the user exists.
    expect(stderr).to.contain('wrong user, password or mechanism');
  });
});

describe('a producer with a password @extended', () => {
  it('continues when its session expires', async () => {
    const secured = await SecuredBroker.start({
      'connections.max.reauth.ms': '700',
      'super.users': 'User:ANONYMOUS;User:ann',
    });
    await secured.createUser('ann', 'secret');
    await secured.broker.createTopic('orders');
    const producer = new Producer({
      brokers: [`127.0.0.1:${secured.port('CLIENT_SASL')}`],
      config: { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.username': 'ann', 'sasl.password': 'secret' },
    });
    try {
      const offsets: number[] = [];
      const startedMs = performance.now();
      // Run for three sessions.
      while (performance.now() - startedMs < 2_200) {
        offsets.push((await producer.send({ topic: 'orders', value: 'x' })).offset);
      }
      expect(offsets).to.deep.equal(offsets.map((_, at) => offsets[0]! + at));
    } finally {
      await producer.close({ timeoutMs: 0 });
      await secured.stop();
    }
  });
});
