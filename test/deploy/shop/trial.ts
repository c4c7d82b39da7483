// Crashes each part of examples/shop while customers order, and then checks the books. It works for the shop
// in plain processes and in containers.
import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { eventually, until } from '../../eventually.ts';

export type Part = 'web' | 'postgres' | 'relay' | 'broker' | 'billing' | 'mailer';

export interface RunningShop {
  readonly url: string;
  readonly mailUrl: string;
  readonly brokers: readonly string[];
  /** Sends SIGKILL, and resolves when the part is started again. */
  crash(part: Part): Promise<void>;
  /** Returns the output of `psql -At`. */
  query(sql: string): Promise<string>;
}

/**
 * A part crashes when the first orders of its round have reached this step, so it is in the midst of work.
 */
const CRASH_AT = {
  web: 'accepted',
  postgres: 'accepted',
  relay: 'placed',
  broker: 'billed',
  billing: 'billed',
  mailer: 'mailed',
} as const;
const CUSTOMERS = 4;
const ORDERS_PER_CUSTOMER = 10;
const ORDERS_BEFORE_CRASH = 5;

async function placeOrder(shop: RunningShop, id: string, quantity: number): Promise<void> {
  const body = JSON.stringify({ email: 'ann@example.com', item: quantity % 2 ? 'tea' : 'jam', quantity });
  await eventually(`the confirmation of order ${id}`, async () => {
    const headers = { 'content-type': 'application/json' };
    const signal = AbortSignal.timeout(20_000);
    const response = await fetch(`${shop.url}orders/${id}`, { method: 'PUT', headers, body, signal });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return true;
  });
}

/** Returns the IDs of the confirmed orders, when the mailer has reported all of them. */
export async function orderThroughCrashes(shop: RunningShop): Promise<string[]> {
  const tidemark = connect(shop.brokers);
  const reached = new Set<string>();
  const count = (step: string, ids: readonly string[]): number =>
    ids.filter((id) => reached.has(`${step} ${id}`)).length;
  const follow = async (): Promise<never> => {
    for await (const { key, data } of tidemark
      .topic<{ step: string }>('order-updates')
      .read({ follow: true }))
      reached.add(`${data.step} ${key}`);
    throw new Error('the updates have ended');
  };
  const order = async (): Promise<string[]> => {
    const all: string[] = [];
    for (const [part, step] of Object.entries(CRASH_AT)) {
      const round: string[] = [];
      const customer = async (): Promise<void> => {
        for (let quantity = 1; quantity <= ORDERS_PER_CUSTOMER; quantity++) {
          const id = randomUUID();
          round.push(id);
          await placeOrder(shop, id, quantity);
          reached.add(`accepted ${id}`);
        }
      };
      const crash = async (): Promise<void> => {
        await eventually(`orders that are ${step}`, () => count(step, round) >= ORDERS_BEFORE_CRASH);
        await shop.crash(part as Part);
      };
      await Promise.all([crash(), ...Array.from({ length: CUSTOMERS }, customer)]);
      all.push(...round);
    }
    await until(() => count('mailed', all) === all.length);
    return all;
  };
  try {
    return await Promise.race([order(), follow()]);
  } finally {
    await tidemark.close();
  }
}

/**
 * Requires that the database has exactly the confirmed orders, and that each has one invoice with its amount,
 * one mail, and one update for each step. Returns a summary.
 */
export async function checkBooks(shop: RunningShop, confirmed: readonly string[]): Promise<string> {
  const rows = (await shop.query('SELECT id, quantity * unit_cents FROM orders')).trim().split('\n');
  const orders = rows.map((row) => row.split('|') as [id: string, cents: string]);
  expectSame(
    'orders',
    orders.map(([id]) => id),
    confirmed,
  );

  const invoices = await readAll<{ orderId: string; cents: number }>(shop, 'invoices', orders.length);
  expectSame(
    'invoices',
    invoices.map(({ data }) => `${data.orderId}|${data.cents}`),
    rows,
  );

  const mails = (await (await fetch(shop.mailUrl)).json()) as { subject: string; text: string }[];
  expectSame(
    'mails',
    mails.map(({ subject, text }) => `${subject}: ${text}`),
    orders.map(([id, cents]) => `Your invoice for order ${id}: Please pay ${(+cents / 100).toFixed(2)} EUR.`),
  );

  const steps = confirmed.flatMap((id) => ['placed', 'billed', 'mailed'].map((step) => `${step} ${id}`));
  const updates = await readAll<{ step: string; attempt?: number }>(shop, 'order-updates', steps.length);
  expectSame(
    'updates',
    updates.map(({ key, data }) => `${data.step} ${key}`),
    steps,
  );
  const retried = updates.filter(({ data }) => (data.attempt ?? 1) > 1).length;
  expect(retried, 'mails that needed a retry').to.be.above(0);
  return `${orders.length} orders are billed and mailed once, ${retried} mails after a retry`;
}

/** Waits for `atLeast` records, because the topics of a transaction become readable one after the other. */
async function readAll<T>(shop: RunningShop, topic: string, atLeast: number) {
  const tidemark = connect(shop.brokers);
  try {
    return await eventually(`${atLeast} records in ${topic}`, async () => {
      const records = [];
      for await (const record of tidemark.topic<T>(topic).read()) records.push(record);
      return records.length >= atLeast ? records : undefined;
    });
  } finally {
    await tidemark.close();
  }
}

function expectSame(what: string, found: readonly string[], expected: readonly string[]): void {
  const missing = new Set(expected);
  const extra = found.filter((entry) => !missing.delete(entry));
  if (extra.length + missing.size > 0)
    expect.fail(`the ${what} are wrong. Extra: [${extra.join()}]. Missing: [${[...missing].join()}].`);
}
