// The outbox's functions and commands, with PostgreSQL and one broker. Each test has a database of its own.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { connect, type Tidemark } from '@tidemark/client';
import { MAX_PRODUCE_ENTRIES } from '@tidemark/core';
import type { Postgres } from '@tidemark/harness';
import type { Program } from '../../clients/program.ts';
import { listReleases, OUTBOX_SCHEMA, RELEASES } from '../../compatibility/releases.ts';
import { eventually, until } from '../../eventually.ts';
import { ROOT } from '../docs/installed-project.ts';
import { runInProcess, startServer, type ServerProcess } from '../start-server.ts';
import { createPostgres, Outbox } from './outbox-fixture.ts';

describe('the outbox @extended', () => {
  let postgres: Postgres | undefined;
  let server: ServerProcess | undefined;
  let tidemark: Tidemark;
  let outbox: Outbox;
  let topic: string;
  let queue: string;
  let tests = 0;

  before(async function () {
    postgres = await createPostgres(this);
    await postgres.start();
    server = await startServer({ settings: { 'auto.create.topics.enable': 'false' } });
  });
  after(async () => {
    await server?.dispose();
    await postgres?.dispose();
  });
  beforeEach(async () => {
    [topic, queue] = [`orders-${++tests}`, `mails-${tests}`];
    await postgres!.run('createdb', [`shop${tests}`]);
    outbox = new Outbox(postgres!.url(`shop${tests}`));
    await outbox.command('install');
    await cli(`topic create ${topic} -p 1`);
    tidemark = connect(server!.address, { onError: () => undefined });
  });
  afterEach(async () => {
    await tidemark.close();
    await outbox.close();
  });

  async function cli(line: string): Promise<string> {
    const { code, stdout, stderr } = await server!.cli(line.split(' '));
    expect(code, stderr).to.equal(0);
    return stdout;
  }
  const relay = (...args: string[]): Program => outbox.relay([server!.address], ...args);
  const send = (value: string, to = topic) => outbox.query('SELECT tidemark.send($1, $2)', [to, value]);
  const read = (format: string, from = topic) =>
    cli(`consume ${from} --from start --to end -X isolation.level=read_committed -f ${format}`);
  async function expectStored(expected: string, from = topic): Promise<void> {
    await until(async () => (await read('%v,', from)).length >= expected.length);
    expect(await read('%v,', from)).to.equal(expected);
  }
  const errorOf = (destination: string): Promise<string> =>
    eventually(
      'an error',
      async () =>
        (await outbox.status()).destinations.find((each) => each.destination === destination)?.error ??
        undefined,
    );
  /** Makes the relay's next change to a table fail, as if the relay had crashed just before it. */
  const breakWrites = (table: string) =>
    outbox.query(`ALTER TABLE tidemark.${table} ADD CONSTRAINT broken CHECK (false) NOT VALID`);
  const repairWrites = (table: string) =>
    outbox.query(`ALTER TABLE tidemark.${table} DROP CONSTRAINT broken`);

  it('stores committed rows, also late ones, and no rolled-back ones', async () => {
    const [late, undone] = [await outbox.begin(), await outbox.begin()];
    await late.query(`SELECT tidemark.send('${topic}', 'late')`);
    await undone.query(`SELECT tidemark.send('${topic}', 'undone')`);
    await send('first');
    const running = relay();
    await expectStored('first,');
    await undone.query('ROLLBACK');
    await late.query(`SAVEPOINT a; SELECT tidemark.send('${topic}', 'undone'); ROLLBACK TO a`);
    await late.query(`SAVEPOINT b; SELECT tidemark.send('${topic}', 'nested'); RELEASE b`);
    // The last row is sent at once. The relay's periodic scan must not be what finds the late ones.
    await late.query('COMMIT');
    await send('last');
    await expectStored('first,late,nested,last,');
    expect(await running.end('SIGTERM')).to.equal(0);
    expect(running.stderr).not.to.include('warning');
  });

  it('passes on keys, headers, a trace context and each type of value', async () => {
    const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    const [{ uuid } = { uuid: '' }] = await outbox.query<{ uuid: string }>(
      `SELECT tidemark.send($1, 'é', key => 'ann', headers => $2, routing_key => 'eu.new') AS uuid`,
      [topic, { traceparent }],
    );
    for (const value of [`'{"a":1}'::json`, `'{"a":1}'::jsonb`, `'\\x41'::bytea`, `''`, `NULL, key => 'ann'`])
      await outbox.query(`SELECT tidemark.send('${topic}', ${value})`);
    relay();
    await expectStored('é,{"a":1},{"a": 1},A,,,');
    const records = (await cli(`consume ${topic} --from start --to end -o jsonl`)).trim().split('\n');
    for (const text of ['"ann"', traceparent, 'eu.new', 'tidemark.outbox.id', uuid])
      expect(records[0]).to.include(text);
    expect(records.slice(-2).map((line) => (JSON.parse(line) as { value: unknown }).value)).to.deep.equal([
      '',
      null,
    ]);
  });

  it('creates a queue, and adds jobs with their options', async () => {
    await outbox.query(`
      SELECT tidemark.add_job('${queue}', '{"to": "ann"}', id => 'a', key => 'k', name => 'welcome', priority => 9,
        attempts => 2, backoff => '10 ms', timeout => '1 minute');
      SELECT tidemark.add_job('${queue}', '"the ID is taken"', id => 'a', key => 'k');
      SELECT tidemark.add_job('${queue}', '2', id => 'b', delay => '1 hour')`);
    relay();
    await outbox.drained();
    const mails = tidemark.queue(queue);
    const seen: unknown[] = [];
    mails.process(({ id, name, data, attempt, isLastAttempt, record }) => {
      seen.push([id, name, data, isLastAttempt, Buffer.from(record.header('JMSPriority')!).toString()]);
      if (attempt === 1) throw new Error('the first attempt fails');
    });
    await mails.wait('a');
    expect(seen).to.deep.equal([false, true].map((isLast) => ['a', 'welcome', { to: 'ann' }, isLast, '9']));
    expect((await mails.find('b'))?.state).to.equal('delayed');
  });

  it('rejects a bad option in the transaction of the application', async () => {
    const calls: readonly (readonly [string, string])[] = [
      [`send('a b', '1')`, `the topic name 'a b' is invalid`],
      [`send(NULL, '1')`, 'the topic name NULL is invalid'],
      [`send('t', NULL)`, 'value and key are both null'],
      [`send('t', repeat('x', 9000000))`, 'above the limit of 8388608'],
      [`send('t', '1', headers => '[]')`, 'headers is a JSON array'],
      [`send('t', '1', headers => '{"a": 1}')`, 'the header a is a JSON number'],
      [`send('t', '1', headers => '{"tidemark.job.id": "1"}')`, 'is reserved'],
      [`send('t', '1', routing_key => repeat('é', 128))`, 'routing_key has 256 bytes'],
      [`send('t', '1', delay => '-1 s')`, 'must be from 0 ms to 366 days'],
      [`send('t', '1', delay => '367 days')`, 'must be from 0 ms to 366 days'],
      [`send('t', '1', deliver_at => 'infinity')`, 'at most 366 days from now'],
      [`send('t', '1', delay => '1 s', deliver_at => now())`, 'set only one'],
      [`add_job('q-dead', '1')`, 'must not end with -dead'],
      [`add_job('q', 'no JSON')`, 'invalid input syntax for type json'],
      [`add_job('q', '1', id => '')`, 'id has 0 bytes'],
      [`add_job('q', '1', id => '@abcdefgh:0:1:2')`, 'add a prefix'],
      [`add_job('q', '1', name => repeat('x', 257))`, 'name has 257 bytes'],
      [`add_job('q', '1', priority => 77)`, 'priority is 77, but must be from 0 to 9'],
      [`add_job('q', '1', attempts => 0)`, 'attempts is 0'],
      [`add_job('q', '1', backoff => '8 days')`, 'to 7 days'],
      [`add_job('q', '1', timeout => '0')`, 'from 1 ms'],
    ];
    for (const [call, message] of calls)
      expect(await outbox.query(`SELECT tidemark.${call}`).catch(String), call).to.include(message);
    expect(await outbox.count('tidemark.outbox')).to.equal(0);
  });

  it('rejects a header that the encoding of the database lets pass, but that is not valid text', async () => {
    await postgres!.run('createdb', ['ascii', '--encoding=SQL_ASCII', '--template=template0']);
    await outbox.close();
    outbox = new Outbox(postgres!.url('ascii'));
    await outbox.command('install');
    const sendHeader = (text: string) =>
      outbox.query(`SELECT tidemark.send('${topic}', '1', headers => jsonb_build_object('a', ${text}))`);
    expect(await sendHeader('chr(233)').catch(String)).to.include('invalid byte sequence');
    await sendHeader(`'é'`);
    relay();
    await expectStored('1,');
  });

  it('stores a batch once if the relay dies before confirming it, although an earlier row has appeared', async () => {
    const late = await outbox.begin();
    await late.query(`SELECT tidemark.send('${topic}', '1')`);
    await send('2');
    await breakWrites('outbox_sent');
    const first = relay();
    await expectStored('2,');
    await first.end('SIGKILL');
    await late.query('COMMIT');
    await repairWrites('outbox_sent');
    relay();
    await outbox.drained();
    await expectStored('2,1,');
    expect((await outbox.status()).healthy).to.equal(true);
  });

  it('reports a batch that was unconfirmed for longer than the cluster remembers it', async () => {
    await send('1', `${topic}-new`);
    const running = relay();
    await errorOf(`${topic}-new`);
    await outbox.query(`UPDATE tidemark.outbox_destinations SET taken_at = now() - interval '8 days'`);
    await cli(`topic create ${topic}-new`);
    await running.until(() => running.stderr.includes('may get rows twice'));
    expect((await outbox.status()).reasons.join()).to.include('unconfirmed for over 7 days');
  });

  it('repeats and reports if the database has gone back to before its first batch', async () => {
    const running = relay();
    for (const value of ['1', '2']) {
      await send(value);
      await outbox.drained();
    }
    // The new row has the content and the batch number of the last one.
    await outbox.query('UPDATE tidemark.outbox_destinations SET number = number - 1');
    await send('2');
    await outbox.drained();
    await outbox.query('DELETE FROM tidemark.outbox_destinations');
    await send('3');
    await expectStored('1,2,2,3,');
    expect(running.stderr.match(/may get rows twice/g)).to.have.lengthOf(2);
    expect((await outbox.command('status', 3)).stdout).to.include('the database has gone back in time');
  });

  it('sets rows aside that the cluster refuses, lets later ones pass, and resends them', async () => {
    await cli(`topic alter ${topic} --set max.message.bytes=1000`);
    const large = 'x'.repeat(2_000);
    for (const value of ['1', large, '2', large, large, '3']) await send(value);
    await cli(`topic create ${topic}-compact -c cleanup.policy=compact`);
    await send('no key', `${topic}-compact`);
    relay();
    await outbox.drained();
    await expectStored('1,2,3,');
    const { setAside, reasons } = await outbox.status();
    expect(setAside.map(({ error }) => error.split(':')[0])).to.deep.equal([
      ...Array<string>(3).fill('MESSAGE_TOO_LARGE'),
      'INVALID_RECORD',
    ]);
    expect(reasons[0]).to.include('3 rows are set aside');
    await cli(`topic alter ${topic} --set max.message.bytes=10000`);
    await outbox.query(`UPDATE tidemark.outbox_set_aside SET headers = '{"corrected": 1}'`);
    expect((await outbox.command(`resend --set-aside --destination ${topic}`)).stdout).to.include('3 rows');
    await expectStored(`1,2,3,${`${large},`.repeat(3)}`);
    expect((await outbox.status()).setAside).to.have.lengthOf(1);
  });

  it('divides a batch with too many headers for one request, and sets such a row aside', async () => {
    const headers = (count: number) =>
      `headers => (SELECT jsonb_object_agg(n, ''::text) FROM generate_series(1, ${count}) n)`;
    await outbox.query(`
      SELECT tidemark.send('${topic}', 'x', ${headers(100)}) FROM generate_series(1, 1000);
      SELECT tidemark.send('${topic}', 'all', ${headers(MAX_PRODUCE_ENTRIES)});
      SELECT tidemark.send('${topic}', 'last')`);
    relay();
    await outbox.drained();
    await expectStored(`${'x,'.repeat(1_000)}last,`);
    expect((await outbox.status()).setAside[0]?.error).to.match(/^INVALID_REQUEST: /);
  });

  it('stops only the destination whose topic is missing or whose queue is full', async () => {
    await tidemark.queue(queue, { maxBacklog: { jobs: 10 } }).add(0);
    await outbox.query(`SELECT tidemark.add_job('${queue}', to_json(n)) FROM generate_series(1, 30) n`);
    await outbox.query(`SELECT tidemark.send('${topic}-' || n, 'waits') FROM generate_series(1, 12) n`);
    relay();
    expect(await errorOf(`${topic}-12`)).to.include('does not exist');
    expect(await errorOf(queue)).to.include('is full');
    await send('passes');
    await expectStored('passes,');
    expect(await outbox.count(`tidemark.outbox WHERE kind = 'queue'`)).to.be.greaterThan(15);
    const seen = new Set<unknown>();
    tidemark.queue(queue).process(({ data }) => void seen.add(data));
    await cli(`topic create ${topic}-12`);
    await expectStored('waits,', `${topic}-12`);
    await until(() => seen.size === 31);
    await outbox.drained(11);
  });

  it('sends a backlog under a quota that would not let a full batch pass before the timeout', async () => {
    await cli(`topic create ${topic}-wide -p 12`);
    await cli(`quota set --client-id ${topic} --set producer_byte_rate=100000`);
    await outbox.query(`
      SELECT tidemark.send('${topic}-wide', string_agg(md5(n || '-' || part), ''), key => n::text)
      FROM generate_series(1, 1000) n, generate_series(1, 30) part GROUP BY n`);
    relay('--timeout', '8s', '-X', `client.id=${topic}`);
    await outbox.drained();
    expect(await read('x', `${topic}-wide`)).to.have.lengthOf(1_000);
  });

  it('resends the rows of a period, and fails if some of them are deleted', async () => {
    const first = relay();
    await send('1');
    await outbox.drained();
    await outbox.query(`UPDATE tidemark.outbox_sent SET sent_at = sent_at - interval '3 hours'`);
    await send('2');
    await outbox.drained();
    await first.end('SIGTERM');
    await send('3');
    expect((await outbox.command('resend --since 1h', 2)).stderr).to.include('add -y');
    expect((await outbox.command('resend --since 1h -y')).stdout).to.include('1 row is');
    relay('--keep', '2h');
    await expectStored('1,2,2,3,');
    await until(async () => (await outbox.count('tidemark.outbox_sent')) === 2);
    const { stderr } = await outbox.command('resend --since 4h -y', 1);
    expect(stderr).to.include('nothing was resent');
    expect((await outbox.command(`resend ${/--since [^,]+/.exec(stderr)![0]} -y`)).stdout).to.include(
      '2 rows',
    );
  });

  it('shows waiting rows at its endpoints, with all metrics that the alerts use', async () => {
    await send('1', 'missing');
    const running = relay('--listen', '127.0.0.1:0');
    const address = await eventually('the address', () => /metrics at (\S+)/.exec(running.stderr)?.[1]);
    const get = (path: string) => fetch(`http://${address}${path}`);
    expect([(await get('/healthz')).status, (await get('/other')).status]).to.deep.equal([200, 404]);
    await errorOf('missing');
    await outbox.query(`UPDATE tidemark.outbox SET added_at = now() - interval '1 hour'`);
    await until(async () => (await get('/status')).status === 503);
    expect(await (await get('/status')).text()).to.match(
      /topic missing: a row has waited for 1h.*does not exist/,
    );
    const page = await (await get('/metrics')).text();
    expect(page).to.match(/oldest_row_age_seconds\{kind="topic",destination="missing"\} 3\d{3}/);
    const used = readFileSync(join(ROOT, 'deploy/prometheus/alerts.yml'), 'utf8').match(
      /tidemark_outbox_\w+/g,
    )!;
    for (const name of used) expect(page).to.match(new RegExp(`^${name}[{ ]`, 'm'));
  });

  it('reads no sent rows again while an old snapshot and an open writer keep them in the indexes', async () => {
    const old = await outbox.begin('ISOLATION LEVEL REPEATABLE READ');
    await old.query('SELECT pg_current_xact_id()');
    await outbox.query(`SELECT tidemark.send('${topic}', 'x') FROM generate_series(1, 5000)`);
    const running = relay();
    await outbox.drained();
    for (let round = 1; round <= 100; round++) {
      await send('y');
      await until(async () => (await outbox.count('tidemark.outbox_sent')) === 5_000 + round);
    }
    // A connection reports its statistics when it ends.
    await running.end('SIGTERM');
    await until(
      async () =>
        (await outbox.count(
          `pg_stat_activity WHERE application_name = 'tidemark-outbox' AND datname = current_database()`,
        )) === 0,
    );
    const [{ entries } = { entries: NaN }] = await outbox.query<{ entries: number }>(
      `SELECT sum(idx_tup_read)::integer AS entries FROM pg_stat_user_indexes WHERE relname = 'outbox'`,
    );
    // Starting each batch at the first row would read 500,000 entries.
    expect(entries).to.be.within(5_000, 250_000);
  });

  it('does not make serializable transactions of the application fail', async () => {
    await outbox.query(`ALTER DATABASE shop${tests} SET default_transaction_isolation = serializable`);
    relay();
    await send('1');
    await outbox.drained();
    const reader = await outbox.begin('ISOLATION LEVEL SERIALIZABLE');
    await reader.query(`SELECT tidemark.send('${topic}', '3')`);
    await send('2');
    await outbox.drained();
    expect(await outbox.count(`pg_locks WHERE mode = 'SIReadLock'`)).to.equal(0);
    await reader.query('COMMIT');
    await expectStored('1,2,3,');
  });

  for (const [phase, table] of [
    ['starts', 'outbox_state'],
    ['runs', 'outbox'],
  ] as const)
    it(`stops without waiting for a query that hangs while it ${phase}`, async () => {
      await (await outbox.begin()).query(`LOCK TABLE tidemark.${table}`);
      const running = relay();
      const blocked = () =>
        outbox.count(`pg_locks WHERE relation = 'tidemark.${table}'::regclass AND NOT granted`);
      await running.until(async () => (await blocked()) > 0);
      expect(await running.end('SIGTERM')).to.equal(0);
      // The query has not reached its timeout yet.
      expect(await blocked()).to.equal(1);
    });

  it('installs again without a change, and refuses a missing or newer schema', async () => {
    await send('1');
    await outbox.query((await outbox.command('install --print')).stdout);
    expect(await outbox.count('tidemark.outbox')).to.equal(1);
    await outbox.query('UPDATE tidemark.outbox_state SET version = 99');
    for (const line of ['install', 'status', 'relay', 'resend --set-aside'])
      expect((await outbox.command(line, 1)).stderr).to.include('has version 99');
    await outbox.query('DROP SCHEMA tidemark CASCADE');
    expect((await outbox.command('relay', 4)).stderr).to.include('tidemark outbox install');
  });

  for (const release of listReleases()) {
    const schema = join(RELEASES, release, OUTBOX_SCHEMA);
    if (!existsSync(schema)) continue;
    it(`upgrades the schema of ${release} to that of a new installation, and sends its rows`, async () => {
      const installed = await outbox.describeSchema();
      await outbox.query('DROP SCHEMA tidemark CASCADE');
      await outbox.query(readFileSync(schema, 'utf8'));
      await send('before');
      await outbox.query(`SELECT tidemark.add_job($1, '"waiting"', id => 'a', name => 'mail')`, [queue]);
      await outbox.command('install');
      expect(await outbox.describeSchema()).to.deep.equal(installed);
      await send('after');
      relay();
      await outbox.drained();
      await expectStored('before,after,');
      expect(await tidemark.queue(queue).find('a')).to.include({ data: 'waiting', name: 'mail' });
    });
  }

  it('never prints the password of the database', async () => {
    for (const url of [
      'postgresql://u:s3cret@127.0.0.1:1/d',
      'postgresql://u:s3cret/#x@h/d',
      'postgresql://u:x@s3cret/x@h/d',
      'postgresql://u:x@s3cret?x@h/d',
      'mysql://u:s3cret@h/d',
    ]) {
      const { code, stdout, stderr } = await runInProcess(['outbox', 'status', '--database', url], '', {
        TIDEMARK_DEBUG: '1',
      });
      expect(code).not.to.equal(0);
      expect(stdout + stderr)
        .to.match(/PostgreSQL: connect|URL of the database is invalid/)
        .and.not.include('s3cret');
    }
    const { stderr } = await runInProcess(['outbox', 'status', '--databse=postgresql://u:s3cret@h/d']);
    expect(stderr).to.include(`unknown option '--databse'`).and.not.include('s3cret');
  });
});
