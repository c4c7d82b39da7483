// Calls the handler with made-up jobs, so these tests need neither a broker nor a mail provider.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect, UnrecoverableError } from '@tidemark/client';
import { callWithJob } from '@tidemark/testing';
import { createMailer } from './mailer.mjs';

const tidemark = connect('127.0.0.1:9290'); // It would connect only for a call that needs a broker.
after(() => tidemark.close());

const mailInvoice = createMailer(tidemark, 'http://mail.example/');
const invoice = { orderId: 'o-1', email: 'ann@example.com', cents: 700 };
const respondWith = (t, status) =>
  t.mock.method(globalThis, 'fetch', () => new Response('', { status })).mock;

await test('an invoice is mailed, and the page is told', async (t) => {
  const provider = respondWith(t, 200);
  const { writes } = await callWithJob(mailInvoice, { data: invoice, attempt: 2 });

  assert.deepEqual(JSON.parse(provider.calls[0].arguments[1].body), {
    to: 'ann@example.com',
    subject: 'Your invoice for order o-1',
    text: 'Please pay 7.00 EUR.',
  });
  assert.deepEqual(
    writes.map(({ topic, key, data }) => [topic, key, data]),
    [['order-updates', 'o-1', { step: 'mailed', attempt: 2 }]],
  );
});

await test('a busy provider fails the attempt, and the next one has the same key', async (t) => {
  const provider = respondWith(t, 503);
  for (const attempt of [1, 2]) {
    const call = callWithJob(mailInvoice, { data: invoice, attempt });
    await assert.rejects(call, (error) => !(error instanceof UnrecoverableError));
  }
  const keys = provider.calls.map((call) => call.arguments[1].headers['idempotency-key']);
  assert.deepEqual(keys, ['invoice-o-1', 'invoice-o-1']);
});

await test('an invalid mail gets no further attempt', async (t) => {
  respondWith(t, 400);
  await assert.rejects(callWithJob(mailInvoice, { data: invoice }), UnrecoverableError);
});
