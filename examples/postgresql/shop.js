// A process of the shop. The demo starts it, tells it which orders to place, and kills it. After an error it
// ends, and a new process with the same `transactional.id` takes over.
import process from 'node:process';
import { Producer } from '@tidemark/client';
import pg from 'pg';
import { outcomeOf, placeOrder } from './orders.js';

const [transactionalId, broker, databaseDirectory] = process.argv.slice(2);
const database = new pg.Pool({ host: databaseDirectory, user: 'shop', database: 'postgres' });
// A lost connection also fails its query, and the pool opens a new one. Without these listeners, it would end
// the process.
database.on('error', () => undefined);
database.on('connect', (client) => client.on('error', () => undefined));
const producer = new Producer({
  brokers: [broker],
  config: {
    'transactional.id': transactionalId,
    'transactional.id.prefix': 'shop-',
    // Other processes of the shop are queried after this time. The default is a minute.
    'transaction.timeout.ms': 5_000,
  },
  onPreparedTransaction: async ({ token }) => {
    const outcome = await outcomeOf(database, token);
    process.send({ decided: outcome, token });
    return outcome;
  },
  onError: (error) => process.stderr.write(`${error}\n`),
});

/** Notifies the demo, and waits until it lets the process continue. */
const reached = (step) =>
  new Promise((resolve) => {
    process.once('message', () => resolve());
    process.send({ step });
  });

try {
  // Ends the transaction that the process before has left behind.
  await producer.initTransactions();
  process.send({ ready: true });
  process.on('message', async ({ order }) => {
    if (order === undefined) return;
    try {
      await placeOrder(database, producer, order, reached);
      process.send({ done: 'placed' });
    } catch (error) {
      process.send({ done: `failed: ${error.message}` }, () => process.exit(1));
    }
  });
} catch (error) {
  process.stderr.write(`${error}\n`);
  process.exit(1);
}
