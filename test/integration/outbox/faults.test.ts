// Writers commit rows late and roll others back, while relays, brokers and PostgreSQL are killed and frozen.
// A lagging replica is then promoted, and the cluster is restored. kcat reads the result after each phase.
//
// OUTBOX_ROWS sets the number of rows in the first phase.
import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { Program } from '../../clients/program.ts';
import { until } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { ROOT } from '../docs/installed-project.ts';
import { createPostgres, Outbox } from './outbox-fixture.ts';

const ROWS = Number(process.env['OUTBOX_ROWS'] ?? 20_000);
const WRITERS = 6;
const FAULTS = 7;
const ROUNDS = FAULTS * Math.ceil(ROWS / 200_000);
const TRANSACTION_ROWS = Math.ceil(ROWS / ROUNDS / WRITERS / 5);

/** Each writer has a key, and the value of a row is its key and a number that rises. */
const WRITE = `
  WITH added AS (
    INSERT INTO ledger SELECT $1::text || ' ' || n FROM generate_series($2::integer, $3::integer) n RETURNING value
  ) SELECT count(tidemark.send('orders', value, key => $1)) FROM added`;

describe('the outbox under faults @extended', () => {
  const cleanUp: (() => unknown)[] = [];
  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step();
  });

  it('stores each committed row, and none twice without a report', async function () {
    this.timeout(Math.max(this.timeout(), 600_000, 2 * ROWS));
    needs(this, 'kcat', spawnSync('kcat', ['-V']).error === undefined);
    const postgres = await createPostgres(this);
    cleanUp.push(() => postgres.dispose());
    await postgres.start();
    const cluster = await Cluster.start({
      nodes: 3,
      hasKafka: true,
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'transaction.state.log.num.partitions': '3',
        'remote.log.storage.url': pathToFileURL(mkdtempSync(join(postgres.folder, 'bucket-'))).href,
        'remote.backup.secret': 'the secret of the backups',
      },
    });
    const outbox = new Outbox(postgres.url());
    cleanUp.push(
      () => cluster.dispose(),
      () => outbox.close(),
    );
    async function cli(line: string): Promise<void> {
      const { code, stdout, stderr } = await cluster.cli(line.split(' '));
      expect(code, stdout + stderr).to.equal(0);
    }
    await cli('topic create orders -p 6 -r 3');
    await outbox.command('install');
    await outbox.query('CREATE TABLE ledger (value text NOT NULL)');
    const relays = [0, 1].map(() => outbox.relay(cluster.addresses()));

    let next = 0;
    /** Writers add rows in their order and commit in the opposite one, so lower IDs always commit later. */
    async function write(transactions: number, afterCommit?: () => Promise<void>): Promise<void> {
      const writers = await Promise.all(Array.from({ length: WRITERS + 1 }, () => outbox.begin()));
      for (let left = transactions; left > 0; left--) {
        for (const [at, writer] of writers.entries())
          await writer.query(WRITE, [`writer-${at}`, next + 1, (next += TRANSACTION_ROWS)]);
        for (const [at, writer] of [...writers.entries()].reverse()) {
          await writer.query(at === 2 ? 'ROLLBACK; BEGIN' : 'COMMIT; BEGIN');
          await afterCommit?.();
        }
      }
      await Promise.all(writers.map((writer) => writer.end()));
    }
    const hasBatch = async (): Promise<boolean> =>
      (await outbox.count('tidemark.outbox_destinations WHERE batch IS NOT NULL')) > 0;
    /** Resolves when a batch is in flight, or when it is too late for that. */
    const duringBatch = () =>
      until(async () => (await hasBatch()) || (await outbox.count('tidemark.outbox')) === 0);
    async function drained(): Promise<void> {
      // Each wait has a limit of its own, so a large backlog only has to keep shrinking.
      for (let left = await outbox.count('tidemark.outbox'); left > 0;) {
        const before = left;
        await until(async () => (left = await outbox.count('tidemark.outbox')) < before);
      }
    }
    const repeats = async (): Promise<number> => (await outbox.status()).destinations[0]!.repeats;

    /** Returns the values that kcat reads, once they include all committed ones. */
    async function readAll(): Promise<{ readonly values: string[]; readonly committed: Set<string> }> {
      await drained();
      const committed = new Set(
        (await outbox.query<{ value: string }>('SELECT value FROM ledger')).map(({ value }) => value),
      );
      const servers = cluster.nodes.map(({ server }) => `127.0.0.1:${server.ports.KAFKA!}`).join();
      for (let tries = 1; ; tries++) {
        const kcat = new Program(
          ['kcat', '-b', servers, ...'-C -t orders -e -q -X isolation.level=read_committed'.split(' ')],
          ROOT,
        );
        cleanUp.push(() => kcat.end('SIGKILL'));
        expect(await kcat.end(), kcat.stderr).to.equal(0);
        const read = new Set(kcat.lines);
        const missing = [...committed].filter((value) => !read.has(value));
        if (missing.length === 0) return { values: kcat.lines, committed };
        // The last transaction becomes visible shortly after its commit.
        expect(tries, `${missing.length} rows are missing, such as ${missing[0]!}`).to.be.below(10);
      }
    }

    for (let round = 0; round < ROUNDS; round++) {
      let isWriting = true;
      const writing = write(5).finally(() => (isWriting = false));
      const node = cluster.nodes[round % 3]!;
      const killRelay = async (at: number): Promise<void> => {
        await relays[at]!.end('SIGKILL');
        relays[at] = outbox.relay(cluster.addresses());
      };
      await until(async () => !isWriting || (await hasBatch()));
      switch (round % FAULTS) {
        case 0:
          await Promise.all([killRelay(0), killRelay(1)]);
          break;
        case 1:
        case 2:
          // The other relay has to finish alone. The frozen one then continues with what it had.
          relays[round % 2]!.process.kill('SIGSTOP');
          await writing;
          await drained();
          relays[round % 2]!.process.kill('SIGCONT');
          break;
        case 3:
          await node.server.kill();
          await writing;
          await drained();
          await node.start();
          break;
        case 4:
          process.kill(node.server.pid, 'SIGSTOP');
          await writing;
          process.kill(node.server.pid, 'SIGCONT');
          break;
        case 5:
          postgres.signal('SIGSTOP');
          await killRelay(0);
          await node.server.kill();
          await node.start();
          postgres.signal('SIGCONT');
          break;
        default:
          await writing;
          await duringBatch();
          await postgres.end('SIGKILL');
          await postgres.start();
      }
      await writing;
      // Here, higher IDs are certain to be sent before lower ones commit.
      await write(1, drained);
    }
    const first = await readAll();
    expect(first.committed.size).to.be.at.least(ROWS);
    expect(first.values.length).to.equal(first.committed.size);
    const last = new Map<string, number>();
    for (const [key = '', number] of first.values.map((value) => value.split(' '))) {
      if (Number(number) <= (last.get(key) ?? 0)) expect.fail(`${key} has ${number} after ${last.get(key)}`);
      last.set(key, Number(number));
    }
    expect(await repeats()).to.equal(0);

    // The replica has rows as waiting that the cluster will get before the failover.
    await Promise.all(relays.map((relay) => relay.end('SIGTERM')));
    await write(1);
    await postgres.makeLaggingReplica();
    const survivor = outbox.relay(cluster.addresses());
    await write(2);
    await drained();
    await postgres.failOver();
    await write(1);
    const second = await readAll();
    expect(new Set(second.values).size).to.be.below(second.values.length);
    expect(second.values.filter((value) => value.startsWith('writer-2 '))).to.deep.equal([]);
    expect(await repeats()).to.be.above(0);
    expect(survivor.stderr).to.include('may get rows twice');

    const since = new Date().toISOString();
    await cli('backup create');
    await write(2);
    await drained();
    await survivor.end('SIGTERM');
    for (const node of cluster.nodes) await node.server.kill();
    for (const node of cluster.nodes) await node.wipe();
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await cli('restore --finish-uploads');
    await outbox.command(`resend --since ${since} -y`);
    await write(1);
    outbox.relay(cluster.addresses());
    await readAll();
  });
});
