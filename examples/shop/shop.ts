// A small shop. `shop.ts work` runs the workers, and `shop.ts order` orders the item in each line of its
// input.
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { connect, HandlerError } from '@tidemark/client';

interface Order {
  id: string;
  item: string;
  cents: number;
}

const tidemark = connect(process.env['TIDEMARK_BROKERS'] ?? '127.0.0.1:9290');
const orders = tidemark.topic<Order>('orders', { partitions: 3 });
const invoices = tidemark.topic<{ orderId: string; cents: number }>('invoices');
const mails = tidemark.queue<{ subject: string }>('mails', { attempts: 8, backoff: '1s' });
const prices = tidemark.queue<string, number>('prices');
const catalog = new Map(Object.entries({ tea: 350, jam: 420 }));

async function work(): Promise<void> {
  // Lets running handlers finish. The process then ends by itself.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void tidemark.close());

  prices.process(({ data: item }) => {
    const cents = catalog.get(item);
    if (cents === undefined) throw new Error(`we do not sell ${item}`);
    return cents;
  });

  // The invoice, the mail and the reminder are written exactly once, also if the process is killed.
  orders.process('billing', async ({ data: { id, cents }, transaction }) => {
    await invoices.send({ orderId: id, cents }, { key: id, transaction });
    await mails.add({ subject: `invoice ${id}` }, { priority: 9, transaction });
    await mails.add({ subject: `reminder ${id}` }, { delay: '3d', transaction });
  });

  mails.process(
    ({ data, attempt }) => {
      if (attempt === 1 && Math.random() < 0.2) throw new Error('the mail server is busy');
      console.log(`mailed ${data.subject}`);
    },
    { concurrency: 10 },
  );

  await mails.cron('report', '0 3 * * *', { subject: 'sales report' }, { timeZone: 'Europe/Berlin' });
}

async function order(): Promise<void> {
  for await (const item of createInterface({ input: process.stdin })) {
    try {
      const id = randomUUID();
      const cents = await prices.request(item, { timeout: '2m' });
      await orders.send({ id, item, cents }, { key: id });
      console.log(`ordered ${id}`);
    } catch (error) {
      if (!(error instanceof HandlerError)) throw error;
      console.log(error.message);
    }
  }
  await tidemark.close();
}

await (process.argv[2] === 'order' ? order() : work());
