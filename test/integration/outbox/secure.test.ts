// The outbox with TLS and logins on both sides, behind PgBouncer, and with roles that have few permissions.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { expect } from 'chai';
import type { Postgres } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import { SecuredBroker } from '../../../packages/server/broker/test/security-harness.ts';
import type { Program } from '../../clients/program.ts';
import { eventually, until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Authority } from '../certificates.ts';
import { runInProcess } from '../start-server.ts';
import { createPostgres, Outbox } from './outbox-fixture.ts';

const PASSWORD = 'the-password-of-the-relay';

describe('a secured outbox @extended', () => {
  const cleanUp: (() => unknown)[] = [];
  let postgres: Postgres;
  let authority: Authority;
  let ports: readonly number[];
  let folder: string;
  let owner: Outbox;

  beforeEach(async function () {
    const reservation = new AbortController();
    folder = temporaryFolder();
    cleanUp.push(
      () => reservation.abort(),
      () => rmSync(folder, { recursive: true }),
    );
    ports = await freePorts(2, reservation.signal);
    authority = new Authority(folder, 'ca');
    const node = authority.issue({ commonName: 'node', names: ['127.0.0.1', 'localhost'] });
    const operator = authority.issue({ commonName: 'operator' });
    postgres = await createPostgres(this, { listen_addresses: '127.0.0.1', port: `${ports[0]!}`, ssl: 'on' });
    cleanUp.push(() => postgres.dispose());
    postgres.writeFile('primary/server.crt', readFileSync(node.certificate));
    postgres.writeFile('primary/server.key', readFileSync(node.key));
    postgres.writeFile(
      'primary/pg_hba.conf',
      'local all all trust\nhostssl all all 127.0.0.1/32 scram-sha-256\n',
    );
    await postgres.start();
    // The owner is no superuser, as with a managed database.
    const roles = `CREATE ROLE owner LOGIN; CREATE ROLE app LOGIN; CREATE ROLE other LOGIN;
      CREATE ROLE relay LOGIN PASSWORD '${PASSWORD}'; GRANT CREATE ON DATABASE postgres TO owner`;
    await postgres.run('psql', ['-c', roles]);
    owner = open(postgres.url('postgres', 'owner'));
    await owner.command('install --grant app --grant-relay relay');

    const secured = await SecuredBroker.start({
      listeners: 'CLIENT_ADMIN://127.0.0.1:0,CLIENT://127.0.0.1:0',
      'listener.security.protocol.map': 'CLIENT:SASL_SSL,CLIENT_ADMIN:SSL',
      'ssl.keystore.location': node.certificate,
      'ssl.keystore.key.location': node.key,
      'ssl.truststore.location': authority.file,
      'listener.name.client_admin.ssl.client.auth': 'required',
      'super.users': 'User:CN=operator,O=Test',
    });
    cleanUp.unshift(() => secured.stop());
    const tls = `--tls-ca ${authority.file} --tls-cert ${operator.certificate} --tls-key ${operator.key}`;
    await cli(`profile create operator --brokers 127.0.0.1:${secured.port('CLIENT_ADMIN')} ${tls}`);
    await cli('profile use operator');
  });
  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step();
  });

  function open(url: string): Outbox {
    const outbox = new Outbox(url);
    cleanUp.push(() => outbox.close());
    return outbox;
  }
  async function cli(line: string): Promise<string> {
    const { code, stdout, stderr } = await runInProcess(line.split(' '), '', { HOME: folder });
    expect(code, `${line}: ${stderr}`).to.equal(0);
    return stdout;
  }
  /** Creates an application with `options`, and returns a function that starts a relay with its login. */
  async function application(options: string): Promise<(outbox: Outbox, ...args: string[]) => Program> {
    const { brokers, config } = JSON.parse(await cli(`app create ${options} -o json`)) as {
      brokers: string[];
      config: object;
    };
    const settings = Object.entries(config).flatMap((setting) => ['-X', setting.join('=')]);
    return (outbox, ...args) => outbox.relay(brokers, ...settings, ...args);
  }
  const tlsUrl = (
    port: number,
    query = `sslmode=verify-full&sslrootcert=${authority.file}`,
    password = PASSWORD,
  ) => `postgresql://relay:${password}@localhost:${port}/postgres?${query}`;

  it('lets a role only call the functions, and a missing ACL stop only its destination', async () => {
    const [app, other] = [open(postgres.url('postgres', 'app')), open(postgres.url('postgres', 'other'))];
    await owner.query('GRANT USAGE ON SCHEMA tidemark TO other');
    for (const [role, sql] of [
      [app, 'SELECT FROM tidemark.outbox'],
      [app, 'DELETE FROM tidemark.outbox_sent'],
      [app, `SELECT tidemark.outbox_add('topic', 't', '', NULL, NULL, NULL, NULL, NULL, '{}')`],
      [other, `SELECT tidemark.send('orders', '1')`],
    ] as const)
      expect(await role.query(sql).catch(String), sql).to.include('permission denied');
    await app.query(
      `SELECT tidemark.send('secrets', '1'), tidemark.send('orders', '1'), tidemark.add_job('mails', '1')`,
    );
    const relaying = open(tlsUrl(ports[0]!));
    const relay = (await application('shop --produce orders --add-jobs mails'))(relaying);
    await owner.drained(1);
    const error = await eventually(
      'the error',
      async () => (await relaying.status()).destinations.at(-1)?.error ?? undefined,
    );
    expect(error).to.include('TOPIC_AUTHORIZATION_FAILED').and.include('tidemark acl add');
    await cli('app create shop --produce secrets');
    await owner.drained();
    expect(relay.stderr).not.to.include(PASSWORD);
    await relaying.command('resend --since 1h -y');
  });

  it('exits if a login is wrong, and gives sslmode the meaning that it has in psql', async () => {
    const startRelay = await application('shop --produce orders');
    const wrongDatabase = startRelay(open(tlsUrl(ports[0]!, 'sslmode=require', 'a-wrong-password')));
    const wrongCluster = startRelay(
      open(tlsUrl(ports[0]!, 'sslmode=require')),
      '-X',
      'sasl.password=a-wrong-password',
    );
    expect([await wrongDatabase.end(), await wrongCluster.end()]).to.deep.equal([1, 1]);
    expect(wrongDatabase.stderr)
      .to.include('password authentication failed')
      .and.not.include('a-wrong-password');
    expect(wrongCluster.stderr).to.include('SASL_AUTHENTICATION_FAILED').and.not.include('a-wrong-password');
    const untrusted = await open(tlsUrl(ports[0]!, 'sslmode=verify-full')).command('status', 1);
    expect(untrusted.stderr).to.include('certificate');
  });

  it('takes over the batch of a relay with another login, and reports that', async () => {
    await owner.query(`SELECT tidemark.send('orders', '1')`);
    const first = (await application('first --produce other'))(owner);
    await first.until(() => first.stderr.includes('TOPIC_AUTHORIZATION_FAILED'));
    await first.end('SIGTERM');
    await owner.query(
      `UPDATE tidemark.outbox_destinations SET taken_at = now() - interval '1 minute', leased_until = now()`,
    );
    (await application('second --produce orders'))(owner);
    await owner.drained();
    expect((await owner.status()).reasons.join()).to.include('another login');
  });

  it('works behind PgBouncer with transaction pooling', async function () {
    needs(this, 'pgbouncer', spawnSync('pgbouncer', ['--version']).error === undefined);
    postgres.writeFile('users', `"relay" "${PASSWORD}"\n`);
    const settings = `[databases]
postgres = host=${postgres.folder} port=${ports[0]!}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${ports[1]!}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = users
pool_mode = transaction
default_pool_size = 2
client_tls_sslmode = require
client_tls_cert_file = primary/server.crt
client_tls_key_file = primary/server.key
`;
    const options = { ...postgres.user, cwd: postgres.folder, stdio: 'ignore' } as const;
    const pooler = spawn('pgbouncer', [postgres.writeFile('pgbouncer.ini', settings)], options);
    const ended = once(pooler, 'exit');
    cleanUp.push(() => (pooler.kill('SIGKILL'), ended));
    const pooled = open(tlsUrl(ports[1]!));
    const startRelay = await application('shop --produce orders');
    const relays = [startRelay(pooled), startRelay(pooled)];
    await until(() => relays.every(({ stderr }) => stderr.includes('relaying')));
    for (let round = 0; round < 20; round++)
      await owner.query(`SELECT tidemark.send('orders', 'x') FROM generate_series(1, 150)`);
    await owner.drained();
    const read = () => cli('consume orders --from start --to end -X isolation.level=read_committed -f %v');
    await until(async () => (await read()).length >= 3_000);
    expect(await read()).to.have.lengthOf(3_000);
    // The relay leaves no setting behind on a connection that the pooler gives to other clients.
    expect(await pooled.query('SHOW enable_seqscan')).to.deep.equal([{ enable_seqscan: 'on' }]);
    expect((await pooled.status()).healthy).to.equal(true);
  });
});
