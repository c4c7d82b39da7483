// The application of the console demo. One queue is paused and has a failing key, another has dead jobs, a
// group has lost its consumer, and a transaction stays open.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';

const ITEMS = ['green tea', 'teapot', 'espresso beans', 'grinder', 'cups'];
const REGIONS = ['eu', 'us', 'asia'];

/**
 * Settles only with an error.
 * @param {string[]} brokers
 */
export async function runShop(brokers) {
  await addUsers(new Admin({ brokers }));
  // The console shows the errors of the handlers.
  const shop = connect(brokers, { onError: () => undefined });
  const orders = shop.topic('orders', { partitions: 6 });
  const views = shop.topic('page-views', { partitions: 3 });
  const payouts = await startWorkers(shop, orders, views);
  await leaveTransactionOpen(shop, brokers);
  for (let second = 0, id = 1_000; ; second++) {
    const count = Math.round(12 + 6 * Math.sin(second / 40) + 4 * Math.random());
    const sent = Array.from({ length: count }, () => {
      const order = {
        id: ++id,
        item: ITEMS[id % 5],
        total: 5 + ((id * 7) % 90),
        email: `customer-${id % 400}@example.com`,
      };
      const routingKey = `${REGIONS[id % 3]}.${id % 11 === 0 ? 'refunded' : 'paid'}`;
      return [orders.send(order, { key: `order-${id}`, routingKey }), views.send({ page: order.item })];
    });
    await Promise.all([...sent.flat(), sleep(1_000)]);
    if (second % 3 === 0)
      await payouts.add({ account: '4711-0815', amount: count * 10 }, { key: 'tea-house' });
  }
}

/** Returns the queue of the payouts. */
async function startWorkers(shop, orders, views) {
  const invoices = shop.queue('invoices');
  await invoices.bind('orders', '*.paid');
  await invoices.cron('monthly-statements', '0 3 1 * *', {}, { timeZone: 'Europe/Berlin' });
  invoices.process(() => undefined, { concurrency: 4 });

  const mails = shop.queue('mails', { attempts: 2, backoff: '1s' });
  await mails.bind('orders', ['eu.#', '*.refunded']);
  await mails.cron('stock-alert', '* * * * *', { email: 'warehouse@example.com' });
  await mails.add({ email: 'customer-7@example.com', template: 'review' }, { delay: '72h' });
  mails.process(({ data }) => {
    if (data.id < 2_000 && data.id % 90 === 0) throw new Error(`550 the mailbox ${data.email} is full`);
  });

  orders.process('warehouse', () => undefined);
  const analytics = views.process('analytics', () => undefined);
  void sleep(45_000).then(() => analytics.close());

  const payouts = shop.queue('payouts', { attempts: 10, backoff: '1h' });
  for (let id = 1; id <= 24; id++) {
    const data = { account: id < 24 ? '4711-0815' : '', amount: 50 * id };
    await payouts.add(data, { id: `payout-${id}`, key: 'tea-house' });
  }
  payouts.process(async function payOut({ data, log }) {
    log(`transferring ${data.amount} EUR`);
    try {
      return await transfer(data);
    } catch (error) {
      await payouts.pause();
      throw error;
    }
  });
  return payouts;
}

async function transfer({ account, amount }) {
  await sleep(100);
  if (account === '') throw new Error('the bank rejects a transfer without an account number');
  return { transferred: amount };
}

/** @param {Admin} admin */
async function addUsers(admin) {
  for (const user of ['checkout', 'newsletter', 'warehouse'])
    await admin.security.upsertCredential({ user, password: randomUUID() });
  await admin.namespaces.create('marketing', {
    users: ['newsletter'],
    allowAnonymous: true,
    limits: { maxPartitions: 20, maxStorageBytes: 2 ** 30 },
  });
  await admin.topics.create({ name: 'marketing.campaigns', partitions: 6 });
  await admin.close();
}

async function leaveTransactionOpen(shop, brokers) {
  await shop.topic('stock', { partitions: 1 }).send({ item: 'teapot', count: 12 });
  const config = {
    'client.id': 'stock-import',
    'transactional.id': 'stock-import',
    'transaction.timeout.ms': 900_000,
  };
  void new Producer({ brokers, config }).transaction(async (transaction) => {
    await transaction.send({ topic: 'stock', value: '{"item":"cups","count":240}' });
    await new Promise(() => undefined);
  });
}
