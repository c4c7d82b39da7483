#!/usr/bin/env node
// `make demo NAME=postgresql`: a shop stores orders in PostgreSQL and publishes their events in Tidemark.
// After each step of an order, one of the three processes is killed with SIGKILL and restarted. At the end,
// every order must have a row and an event, or neither. The exit code is 0 if that is so. All temporary data
// is removed. Prints `skipped` if PostgreSQL is not installed.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { Consumer, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { cliOf, LocalCluster } from '@tidemark/launcher';
import pg from 'pg';
import { SCHEMA } from './orders.js';
import { findPostgres, Postgres } from './postgresql.js';

const STEPS = ['event sent', 'event prepared', 'rows inserted', 'database committed', 'event committed'];
const CLI = cliOf(fileURLToPath(new URL('../..', import.meta.url)));
const SHOP = fileURLToPath(new URL('shop.js', import.meta.url));

const begunMs = performance.now();
const say = (text) =>
  process.stdout.write(`[${((performance.now() - begunMs) / 1_000).toFixed(1).padStart(5)} s] ${text}\n`);

/** A process of the shop. */
class Shop {
  constructor(id, broker, postgres) {
    this.child = fork(SHOP, [id, broker, postgres.directory]);
    /** Outcomes that this process has found out for others. */
    this.decisions = [];
    this.child.on('message', ({ decided }) => decided !== undefined && this.decisions.push(decided));
  }

  /** Resolves with the next message that has one of these fields, or with `{ ended: true }`. */
  next(...fields) {
    return new Promise((resolve) => {
      const { child } = this;
      const settle = (message) => {
        child.off('message', onMessage);
        child.off('exit', onExit);
        resolve(message);
      };
      const onMessage = (message) => fields.some((field) => field in message) && settle(message);
      const onExit = () => settle({ ended: true });
      child.on('message', onMessage);
      child.on('exit', onExit);
      if (child.exitCode !== null || child.signalCode !== null) onExit();
    });
  }

  async end() {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return;
    const ended = once(this.child, 'exit');
    this.child.kill('SIGKILL');
    await ended;
  }
}

const programs = findPostgres();
if (programs === undefined) {
  process.stdout.write('skipped: PostgreSQL is not installed (Debian: apt-get install postgresql)\n');
  process.exit(0);
}
const directory = mkdtempSync(join(tmpdir(), 'tidemark-pg-'));
// The user of PostgreSQL must be able to enter it.
chmodSync(directory, 0o755);
const postgres = new Postgres(programs, join(directory, 'pg'));
const cluster = await LocalCluster.create({
  command: [CLI],
  nodes: 1,
  directory,
  settings: { 'logging.level': 'error' },
  timeoutMs: 60_000,
});
const tidemark = cluster.node(1);
const shops = new Set();

/** Starts a process of the shop, again if it ends because the others are not ready. */
async function startShop(id = 'shop-1') {
  for (;;) {
    const shop = new Shop(id, tidemark.address, postgres);
    shops.add(shop);
    if ((await shop.next('ready')).ended !== true) return shop;
    shops.delete(shop);
  }
}

const restart = {
  shop: (shop) => shop.end(),
  tidemark: async () => {
    await tidemark.kill();
    await tidemark.restart();
  },
  postgresql: async () => {
    await postgres.end();
    await postgres.start();
  },
};

/**
 * Places an order and kills `victim` after a step. Returns what the shop reports, and the shop that is alive
 * afterwards.
 */
async function placeOrder(shop, order, victim, step) {
  shop.child.send({ order });
  for (;;) {
    const message = await shop.next('step', 'done');
    if (message.ended === true) return { report: 'killed', shop: await startShop() };
    if (message.done !== undefined) {
      const isAlive = message.done === 'placed';
      return { report: message.done, shop: isAlive ? shop : await startShop() };
    }
    if (message.step === step) await restart[victim](shop);
    if (shop.child.connected) shop.child.send({});
  }
}

/** Returns the IDs of all orders in the database, and those of all events that consumers get. */
async function readBoth() {
  const database = new pg.Client({ host: postgres.directory, user: 'shop', database: 'postgres' });
  await database.connect();
  const { rows } = await database.query('SELECT id FROM orders');
  await database.end();
  const consumer = new Consumer({
    brokers: [tidemark.address],
    config: { 'isolation.level': 'read_committed' },
    keyDeserializer: stringDeserializer,
  });
  const place = { topic: 'order-events', partition: 0 };
  const [end] = await consumer.endOffsets([place]);
  consumer.assign([{ ...place, position: 'start' }]);
  const events = [];
  while ((await consumer.position(place)) < end.offset) {
    events.push(...(await consumer.poll({ timeoutMs: 100 })).map(({ key }) => key));
  }
  await consumer.close();
  return { orders: rows.map(({ id }) => id), events };
}

const count = (values, wanted) => values.filter((value) => value === wanted).length;

async function run() {
  await Promise.all([postgres.start(), tidemark.start()]);
  const database = new pg.Client({ host: postgres.directory, user: 'shop', database: 'postgres' });
  await database.connect();
  await database.query(SCHEMA);
  await database.end();
  const admin = new Admin({ brokers: [tidemark.address] });
  await admin.topics.create({ name: 'order-events', partitions: 1 });
  await admin.close();
  say('started PostgreSQL, Tidemark and a shop');
  let shop = await startShop();
  const placed = [];
  for (const victim of Object.keys(restart)) {
    for (const step of STEPS) {
      const id = `${victim} killed after: ${step}`;
      const result = await placeOrder(shop, { id, item: 'book' }, victim, step);
      placed.push({ id, report: result.report });
      say(`${id.padEnd(44)} ${result.report}`);
      shop = result.shop;
    }
  }
  // This shop is not restarted. The coordinator queries another one.
  const other = await startShop('shop-2');
  const id = 'shop gone for good after: database committed';
  shop.child.send({ order: { id, item: 'book' } });
  for (let step; step !== 'database committed'; { step } = await shop.next('step')) {
    if (step !== undefined) shop.child.send({});
  }
  await shop.end();
  const goneMs = performance.now();
  await other.next('decided');
  // The decision reaches the partition a moment later: the next transaction waits for that.
  await placeOrder(other, { id: 'last', item: 'book' });
  const seconds = ((performance.now() - goneMs) / 1_000).toFixed(1);
  say(`${id.padEnd(44)} another shop was asked: ${other.decisions.join()}, after ${seconds} s`);
  placed.push({ id, report: 'decided by another shop' }, { id: 'last', report: 'placed' });
  return placed;
}

function compare(placed, { orders, events }) {
  process.stdout.write(`\n${'ORDER'.padEnd(44)}  ROWS  EVENTS\n`);
  let isSound = true;
  for (const { id, report } of placed) {
    const [rows, published] = [count(orders, id), count(events, id)];
    const isGood = rows === published && rows <= 1 && (report !== 'placed' || rows === 1);
    isSound &&= isGood;
    process.stdout.write(`${id.padEnd(44)}  ${rows}     ${published}${isGood ? '' : '  WRONG'}\n`);
  }
  process.stdout.write('\n');
  return isSound && events.length === orders.length;
}

async function cleanUp() {
  await Promise.all([...shops].map((shop) => shop.end()));
  await Promise.all([tidemark.kill(), postgres.end('SIGINT')]);
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

// Ctrl-C must not leave processes or directories behind.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => void cleanUp().finally(() => process.exit(130)));
}
try {
  const placed = await run();
  const isSound = compare(placed, await readBoth());
  say(isSound ? 'PASSED: a row and an event for each order, or neither' : 'FAILED: see above');
  process.exitCode = isSound ? 0 : 1;
} catch (error) {
  say(`FAILED: ${error.stack}`);
  process.stderr.write(tidemark.stderr);
  process.exitCode = 1;
} finally {
  await cleanUp();
}
