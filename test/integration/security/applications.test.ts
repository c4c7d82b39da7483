// `tidemark app create` on a new, secured cluster: each kind of client works with what the command prints,
// and an application can do nothing else.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { Kafka, logLevel } from 'kafkajs';
import { connect, Producer, type Tidemark } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { DEAD_LETTER_TOPIC_CONFIG, parseProperties } from '@tidemark/config';
import { queueService, recordService } from '@tidemark/grpc';
import type { ProcessJobsRequest, ProcessJobsResponseOutput } from '@tidemark/messages';
import { temporaryFolder, TestStream } from '../../../packages/server/broker/test/harness.ts';
import { SecuredBroker, TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { buildProgram, hasClientTools } from '../../clients/toolchains.ts';
import { until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Authority } from '../certificates.ts';
import { newSecret, RunningPush, startReceiver } from '../push/push-fixture.ts';
import { Member } from '../protocols/record-client.ts';
import { runInProcess } from '../start-server.ts';

interface Access {
  readonly brokers: string[];
  readonly config: Record<string, string>;
}

/** The lines below a title of the output. */
const section = (output: string, title: string): string => output.split(`${title}:\n`)[1]!.split('\n\n')[0]!;

describe('app create @extended', () => {
  let folder: string;
  let secured: SecuredBroker;
  let errors: string[];
  const cleanUp: (() => unknown)[] = [];

  before(async () => {
    folder = temporaryFolder();
    const authority = new Authority(folder, 'ca');
    const node = authority.issue({ commonName: 'node', names: ['127.0.0.1', 'localhost'] });
    const operator = authority.issue({ commonName: 'operator' });
    secured = await SecuredBroker.start({
      listeners: 'CLIENT_ADMIN://127.0.0.1:0,CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0',
      'listener.security.protocol.map': 'CLIENT:SASL_SSL,KAFKA:SASL_SSL,CLIENT_ADMIN:SSL',
      'ssl.keystore.location': node.certificate,
      'ssl.keystore.key.location': node.key,
      'ssl.truststore.location': authority.file,
      'listener.name.client_admin.ssl.client.auth': 'required',
      'super.users': 'User:CN=operator,O=Test;User:root',
      'group.initial.rebalance.delay.ms': '0',
    });
    const tls = `--tls-ca ${authority.file} --tls-cert ${operator.certificate} --tls-key ${operator.key}`;
    await run(`profile create operator --brokers 127.0.0.1:${secured.port('CLIENT_ADMIN')} ${tls}`);
    await run('profile use operator');
  });
  beforeEach(() => (errors = []));
  afterEach(() => Promise.all(cleanUp.splice(0).map((step) => step())));
  after(async () => {
    await secured.stop();
    rmSync(folder, { recursive: true });
  });

  async function run(line: string, expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await runInProcess(line.split(' '), '', { HOME: folder });
    expect(code, `${line}: ${stderr}`).to.equal(expectedCode);
    return stdout + stderr;
  }
  const create = async (line: string) => JSON.parse(await run(`app create ${line} -o json`)) as Access;
  function client({ brokers, config }: Access): Tidemark {
    const tidemark = connect(brokers, { config, onError: (error) => void errors.push(String(error)) });
    cleanUp.push(() => tidemark.close());
    return tidemark;
  }
  async function grpcCaller(line: string): Promise<TestCaller> {
    const text = section(await run(`app create ${line}`), 'gRPC in any language');
    const [, port, roots, authorization] = /:(\d+)\s+TLS roots +(.*)\s+metadata +authorization: (.*)/.exec(
      text,
    )!;
    const caller = new TestCaller(
      Number(port),
      { authorization: authorization! },
      credentials.createSsl(readFileSync(roots!)),
    );
    cleanUp.push(() => caller.client.close());
    return caller;
  }

  it('prints a program that runs', async () => {
    const output = await run('app create demo --produce news --consume news --add-jobs chores --work chores');
    const child = spawn(process.execPath, ['--input-type=module', '-e', section(output, 'Node.js')]);
    cleanUp.push(() => child.kill('SIGKILL'));
    let printed = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => (printed += String(chunk)));
    await until(() => printed.split('\n').length > 2);
    expect(printed.trim().split('\n').sort()).to.deep.equal(['a job', 'a record']);
  });

  it('prints code for Python and Go that runs', async function () {
    needs(this, 'client-tools', await hasClientTools());
    const output = await run('app create both --produce notes --consume notes --add-jobs tasks --work tasks');
    const main = `package main
      import ("context"; "tidemark")
      func main() {
        ${section(output, 'Go')}
        if err == nil { _, err = tidemark.NewTopic[string](client, "notes", nil).Send(context.Background(), "from Go", nil) }
        if err != nil { panic(err) }
      }`;
    const go = (await buildProgram('go', main, join(folder, 'go')))();
    const python = (await buildProgram('python', section(output, 'Python'), join(folder, 'python')))();
    cleanUp.push(() => Promise.all([go.end('SIGKILL'), python.end('SIGKILL')]));
    expect(await go.end(), go.stderr).to.equal(0);
    await python.until(() =>
      ['a job', 'a record', 'from Go'].every((text) => python.lines.join().includes(text)),
    );
    expect(await python.end('SIGTERM'), python.stderr).to.equal(0);
  });

  it('allows queue push with --work, which exits if a permission or the login is wrong', async () => {
    const [adder, worker] = [
      await create('hook-adder --add-jobs hooks'),
      await create('pusher --work hooks'),
    ];
    const receiver = await startReceiver(({ response }) => response.end('"sent"'));
    cleanUp.push(() => receiver.close());
    const key = join(folder, 'webhook-key');
    writeFileSync(key, newSecret());
    const push = ({ brokers, config }: Access): RunningPush => {
      const settings = Object.entries(config).flatMap((setting) => ['-X', setting.join('=')]);
      const running = new RunningPush([
        'hooks',
        receiver.url,
        '--secret-file',
        key,
        '--brokers',
        brokers.join(),
        ...settings,
      ]);
      cleanUp.push(() => running.stop());
      return running;
    };
    const expectRefusal = async (access: Access, text: RegExp): Promise<void> => {
      const refused = push(access);
      expect(await refused.exitCode, refused.stderr).to.equal(1);
      expect(refused.stderr).to.match(text);
    };
    await expectRefusal(adder, /next: .*tidemark acl add/);
    await run('acl add --allow User:hook-adder --group hooks --operation read');
    await expectRefusal(adder, /next: .*tidemark acl add .*--topic/);
    await expectRefusal(
      { ...worker, config: { ...worker.config, 'sasl.password': 'wrong' } },
      /check the login/,
    );

    const hooks = client(adder).queue('hooks');
    const { id } = await hooks.add(1);
    const running = push(worker);
    expect(await hooks.wait(id)).to.equal('sent');
    expect(await running.stop()).to.equal(0);
    expect(running.stderr).not.to.include('warning');
  });

  it('allows process() with retries and dead letters, and transactions', async () => {
    const shop = client(await create('shop --produce orders'));
    const billing = client(await create('billing --consume orders --group invoicing'));
    await shop.transaction((transaction) => shop.topic('orders').send('bad', { transaction }));
    await shop.topic('orders').send('late', { delay: 1 });
    billing
      .topic('orders')
      .process('invoicing', () => Promise.reject(new Error('no')), { attempts: 2, backoff: 1 });
    await until(() => errors.length >= 4);
    expect(new Set(errors)).to.deep.equal(new Set(['Error: no']));
    expect(await run('consume invoicing-dead --from start -n 2 -f %v')).to.contain('"bad""late"');
    expect(await run('topic export invoicing-dead')).to.match(/retention.ms\W+-1/);
  });

  it('allows requests, flows, options and follow-up records of a queue', async () => {
    const web = client(await create('web --add-jobs mails -p 1'));
    const mailer = client(await create('mailer --work mails --produce sent'));
    const mails = web.queue('mails');
    mailer.queue('mails', { attempts: 2, backoff: 1 }).process(async (job) => {
      if (job.data === 'bad') throw new Error('no');
      await mailer.topic('sent').send(job.data, { transaction: job.transaction });
      return (await job.children()).length;
    });
    expect(await mails.request('one')).to.equal(0);
    await mails.add('later', { id: 'later', delay: '1h' });
    expect(await mails.cancel('later')).to.equal('cancelled');
    await mails.add('two', { id: 'two' });
    expect(await mails.wait('two')).to.equal(0);
    await mails.cron('daily', '0 0 1 1 *', 'report');
    await client(await create('other --add-jobs mails'))
      .queue('mails')
      .cron('foreign', '@yearly', 'report');
    const names = async (queue: typeof mails) => (await queue.crons()).map(({ name }) => name);
    expect(await names(mails)).to.deep.equal(['daily']);
    expect(await names(mailer.queue('mails'))).to.deep.equal(['daily', 'foreign']);
    expect(await mails.removeCron('foreign').catch(String)).to.contain('belongs to another user');
    expect(await mails.removeCron('daily')).to.equal(true);
    await create('web --add-flows mails');
    await web.addFlow({ queue: mails, id: 'parent', data: 1, children: [{ queue: 'mails', data: 2 }] });
    expect(await mails.wait('parent')).to.equal(1);
    await mails.add('bad');
    await until(async () => (await mailer.queue('mails').counts()).dead === 1);
    expect(errors).to.deep.equal(['Error: no', 'Error: no']);
  });

  it('allows records, transactions and jobs with plain gRPC', async () => {
    const source = await grpcCaller('source --produce raw --add-flows images -p 1');
    const sink = await grpcCaller('sink --consume raw --produce clean --work images');
    const data = Buffer.from('1');
    const records = [{ value: data }];
    await source.call(recordService.ProduceRecords, { topic: 'raw', records });
    await source.call(recordService.CommitTransaction, {
      writes: [{ topic: 'raw', records }],
      sequence: { transactionalId: 'tidemark-source/1', number: 1 },
    });
    const member = new Member(sink.client, {
      join: { group: 'sink', topics: ['raw'], start: { earliest: {} } },
    });
    const deliveryIds = (await member.take(1)).map(({ deliveryId }) => deliveryId);
    await sink.call(recordService.CommitTransaction, {
      writes: [{ topic: 'clean', records }],
      consumed: { resumeToken: member.resumeToken!, deliveryIds },
    });
    await member.leave();
    expect(member.errors).to.deep.equal([]);

    const schedule = { queue: 'images', name: 'yearly' };
    await source.call(queueService.PutRecurringJob, { ...schedule, cron: '@yearly' });
    expect((await source.call(queueService.ListRecurringJobs, schedule)).schedules).to.have.length(1);
    expect(await source.call(queueService.DeleteRecurringJob, schedule)).to.include({ found: true });
    await source.call(queueService.AddFlow, {
      jobs: ['parent', 'child'].map((id) => ({ queue: 'images', job: { id, data } })),
    });
    const { path, requestSerialize, responseDeserialize } = queueService.ProcessJobs;
    const worker = new TestStream<ProcessJobsRequest, ProcessJobsResponseOutput>(
      sink.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize),
    );
    worker.send({ start: { queue: 'images' } });
    for (let confirmations = 0; confirmations < 2;) {
      const { job, confirmed, warning, lost } = (await worker.next())!;
      expect(warning ?? lost ?? confirmed?.results[0]!.error ?? null).to.equal(null);
      confirmations += confirmed?.results.length ?? 0;
      const completed = { records: [{ topic: 'clean', value: data }] };
      if (job) worker.send({ update: { results: [{ deliveryId: job.deliveryId, completed }] } });
    }
    worker.call.end?.();
  });

  it('is not needed for the flows of a gRPC client in a namespace', async () => {
    const [, password] = /: (\w{40})$/m.exec(await run('namespace create team --user member'))!;
    await run('queue create team.jobs -p 1');
    const { config } = JSON.parse(await run('profile show -o json')) as Access;
    const tls = credentials.createSsl(readFileSync(config['ssl.truststore.location']!));
    const caller = secured.caller('CLIENT', { authorization: `Basic ${btoa(`member:${password!}`)}` }, tls);
    await caller.call(queueService.AddFlow, {
      jobs: ['parent', 'child'].map((id) => ({ queue: 'team.jobs', job: { id } })),
    });
    const schedule = { queue: 'team.jobs', name: 'yearly' };
    await caller.call(queueService.PutRecurringJob, { ...schedule, cron: '@yearly' });
    expect((await caller.call(queueService.ListRecurringJobs, schedule)).schedules).to.have.length(1);
    expect(await caller.call(queueService.DeleteRecurringJob, schedule)).to.include({ found: true });
    expect(await run('app create member --produce team.orders', 2)).to.contain('belongs to a namespace');
  });

  it('allows the transactions of a Kafka client', async () => {
    const text = section(await run('app create java --produce clicks'), 'Kafka clients for Java');
    const settings = new Map(parseProperties(text).map(({ name, value }) => [name, value]));
    const [, username = '', password = ''] = /username="(.*)" password="(.*)";$/.exec(
      settings.get('sasl.jaas.config')!,
    )!;
    const producer = new Kafka({
      brokers: settings.get('bootstrap.servers')!.split(','),
      ssl: { ca: readFileSync(settings.get('ssl.truststore.location')!) },
      sasl: { mechanism: 'scram-sha-256', username, password },
      logLevel: logLevel.NOTHING,
    }).producer({ transactionalId: 'tidemark-java/1', idempotent: true });
    cleanUp.push(() => producer.disconnect());
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'clicks', messages: [{ value: 'a' }] });
    await transaction.commit();
  });

  it('prints the settings of librdkafka', async function () {
    needs(this, 'kcat', spawnSync('kcat', ['-V']).error === undefined);
    const [settings, record] = [join(folder, 'kcat.conf'), join(folder, 'record')];
    writeFileSync(
      settings,
      section(await run('app create cat --produce views --consume views'), 'Kafka clients with librdkafka'),
    );
    writeFileSync(record, 'a view');
    const kcat = (line: string) => promisify(execFile)('kcat', ['-F', settings, ...line.split(' ')]);
    await kcat(`-P -X enable.idempotence=true -t views ${record}`);
    expect((await kcat('-X auto.offset.reset=earliest -c 1 -G cat views')).stdout).to.equal('a view\n');
  });

  it('keeps applications apart, also if one name begins with the other', async () => {
    const other = client(await create('pay-eu --produce pay-eu --consume pay-eu'));
    await other.transaction((transaction) => other.topic('pay-eu').send(1, { transaction }));
    await new Promise((resolve) => other.topic('pay-eu').process('pay-eu', resolve));
    const { brokers, config } = await create('pay --consume pay');
    const [admin, producer] = [new Admin({ brokers, config }), new Producer({ brokers, config })];
    cleanUp.push(
      () => admin.close(),
      () => producer.close(),
    );
    expect((await admin.transactions.list()).transactions).to.deep.equal([]);
    expect((await admin.topics.list()).map(({ name }) => name)).to.have.members(['pay', 'pay-dead']);
    for (const attempt of [
      () => producer.send({ topic: 'pay', value: 'a' }),
      () => admin.topics.create({ name: 'pay2' }),
      () => admin.topics.delete('pay'),
    ]) {
      expect(await attempt().catch(String)).to.contain('TOPIC_AUTHORIZATION_FAILED');
    }
  });

  it('keeps the password and the permissions when it allows more', async () => {
    const access = await create('grows --produce first');
    expect(await run('app create grows --produce first --produce second')).to.match(
      /new topics\W+second\n[^]*unchanged/i,
    );
    const tidemark = client(access);
    for (const topic of ['first', 'second']) await tidemark.topic(topic).send(1);
  });

  it('warns if a new user inherits the ACLs of a deleted one', async () => {
    await create('reused --produce salaries');
    await run('user delete reused -y');
    expect(await run('app create reused --produce likes')).to.contain('existed before the user');
  });

  it('does not let a worker send its dead letters to another topic', async () => {
    await run('topic create ledger');
    const { brokers, config } = await create('worker --work tasks -p 1');
    const admin = new Admin({ brokers, config });
    cleanUp.push(() => admin.close());
    const changes = { [DEAD_LETTER_TOPIC_CONFIG]: 'ledger' };
    const altered = admin.configs.alter({ resource: { type: 'group', name: 'tasks' }, changes });
    expect(await altered.catch(String)).to.contain(DEAD_LETTER_TOPIC_CONFIG);
  });

  it('changes nothing in a dry run, or if the application would not work or get too much', async () => {
    await run('topic create stream');
    await run('acl add --deny User:* --topic secret --operation all');
    const state = async () => (await run('topic export')) + (await run('user list'));
    const before = await state();
    expect(await run('app create new --produce fresh --dry-run')).to.match(/User:new +write +topic +fresh/);
    for (const [line, message] of Object.entries({
      '*': 'cannot be the name',
      ANONYMOUS: 'cannot be the name',
      root: 'super.users',
      'new --consume *': 'the name of the topic',
      'new --consume __consumer_offsets': 'data of all users',
      'new --consume secret': 'denied by an ACL',
      'new --work stream': 'would become part of it',
      'new --work new --consume stream': 'belongs to the queue',
      'tidemark-shop --consume stream': 'transactional IDs of the user shop',
      'new --group g': '--group needs --consume',
    })) {
      expect(await run(`app create ${line} --produce fresh`, 2)).to.contain(message);
    }
    expect(await state()).to.equal(before);
  });
});
