// Runs the outbox relay of the reference to transactions, with the guide's own SQL, on PostgreSQL and a
// broker.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import pg, { type Client } from 'pg';
import { encodeUtf8, TidemarkError } from '@tidemark/core';
import { Channel, recordService } from '@tidemark/grpc';
import { eventually } from '../../eventually.ts';
import { createPostgres } from '../outbox/outbox-fixture.ts';
import { startServer, type ServerProcess } from '../start-server.ts';
import { ROOT } from './installed-project.ts';

type Batch = readonly { readonly batch: string; readonly event: string }[];

describe('the outbox relay of the reference @extended', () => {
  const page = readFileSync(join(ROOT, 'docs/reference/stubs.md'), 'utf8');
  const [CREATE = '', TAKE = '', DELETE = ''] = [...page.matchAll(/```sql\n([^`]*)```/g)].map(
    ([, sql]) => sql,
  );
  const closing: (() => unknown)[] = [];
  let url: string;
  let server: ServerProcess;
  let channel: Channel;
  let database: Client;
  let topic: string;
  let tests = 0;

  async function connect(): Promise<Client> {
    const client = new pg.Client(url);
    await client.connect();
    closing.push(() => client.end());
    return client;
  }

  before(async function () {
    const postgres = await createPostgres(this);
    closing.push(() => postgres.dispose());
    url = postgres.url();
    await postgres.start();
    database = await connect();
    server = await startServer();
    channel = new Channel(server.address);
    closing.push(
      () => server.dispose(),
      () => channel.close(),
    );
  });
  after(async () => {
    for (const close of closing.reverse()) await close();
  });
  beforeEach(async () => {
    topic = `events-${++tests}`;
    await server.cli(['topic', 'create', topic, '--partitions', '1']);
    await database.query(`DROP TABLE IF EXISTS outbox; DROP SEQUENCE IF EXISTS outbox_batches; ${CREATE}`);
  });

  const insert = (event: string, client = database) =>
    client.query('INSERT INTO outbox (event) VALUES ($1)', [event]);

  /** Returns the rows of the last SELECT in `sql`. */
  async function select(sql: string, client = database): Promise<Batch> {
    const results = [await client.query<Batch[number]>(sql)].flat();
    return results.findLast(({ command }) => command === 'SELECT')!.rows;
  }

  const take = (client = database): Promise<Batch> => select(TAKE, client);

  /** Returns `committed`, `duplicate` or the error. */
  function send(rows: Batch, transactionalId = topic): Promise<string> {
    const request = {
      sequence: { transactionalId, number: Number(rows[0]!.batch) },
      writes: [{ topic, records: rows.map(({ event }) => ({ value: encodeUtf8(event) })) }],
    };
    return channel.unary(recordService.CommitTransaction, request, { timeoutMs: 60_000 }).then(
      ({ duplicate }) => (duplicate ? 'duplicate' : 'committed'),
      (error: unknown) => TidemarkError.wrap(error).message,
    );
  }

  /** Runs the three steps once. */
  async function relay(transactionalId = topic): Promise<string> {
    const rows = await take();
    const outcome = await send(rows, transactionalId);
    if (['committed', 'duplicate'].includes(outcome)) await database.query(DELETE, [rows[0]!.batch]);
    return outcome;
  }

  async function expectStored(...events: string[]): Promise<void> {
    const read = async (...options: string[]) =>
      (await server.cli(['consume', topic, ...options])).stdout.match(/row \d/g);
    expect(await read('--to', 'end')).to.deep.equal(events);
    const committed = await read('--num', `${events.length}`, '-X', 'isolation.level=read_committed');
    expect(committed).to.deep.equal(events);
    expect(await take()).to.deep.equal([]);
  }

  /** Inserts a row, and returns the function that commits it. */
  async function insertLate(event: string): Promise<() => Promise<unknown>> {
    const client = await connect();
    await client.query('BEGIN');
    await insert(event, client);
    return () => client.query('COMMIT');
  }

  it('stores a row that commits after one with a higher ID was sent', async () => {
    await insert('row 1');
    const commit = await insertLate('row 2');
    await insert('row 3');
    await relay();
    await commit();
    await insert('row 4');
    await relay();
    await expectStored('row 1', 'row 3', 'row 2', 'row 4');
  });

  it('repeats the same batch after a crash, although an earlier row has appeared', async () => {
    const commit = await insertLate('row 1');
    await insert('row 2');
    await send(await take());
    await commit();
    expect([await relay(), await relay()]).to.deep.equal(['duplicate', 'committed']);
    await expectStored('row 2', 'row 1');
  });

  it('gives two relays the same batch, and refuses the one that falls behind', async () => {
    await insert('row 1');
    const [first, second] = [await connect(), await connect()];
    const rows = await select(TAKE.replace('COMMIT;', ''), first);
    await insert('row 2');
    const taking = take(second);
    await eventually('the second relay to wait', async () =>
      (await select('SELECT FROM pg_locks WHERE NOT granted')).at(0),
    );
    await first.query('COMMIT');
    expect(await taking).to.deep.equal(rows);
    expect([await relay(), await relay()]).to.deep.equal(['committed', 'committed']);
    expect(await send(rows)).to.contain('OUT_OF_ORDER_SEQUENCE_NUMBER');
    await expectStored('row 1', 'row 2');
  });

  it('keeps the rows of a database that has gone back, and sends them under a new name', async () => {
    await insert('row 1');
    await relay();
    await database.query('ALTER SEQUENCE outbox_batches RESTART');
    await insert('row 2');
    expect(await relay()).to.contain('OUT_OF_ORDER_SEQUENCE_NUMBER');
    expect(await relay('another-name')).to.equal('committed');
    await expectStored('row 1', 'row 2');
  });
});
