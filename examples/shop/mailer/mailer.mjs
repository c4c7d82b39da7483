// Mails each invoice to its customer. The queue repeats a failed job, as manifest.yml defines.
import { UnrecoverableError } from '@tidemark/client';

/** Returns the handler for the jobs of the queue `mails`. `mailUrl` is the HTTP API of the mail provider. */
export function createMailer(tidemark, mailUrl) {
  const updates = tidemark.topic('order-updates');

  return async function mailInvoice({ data: invoice, attempt, signal, transaction }) {
    const response = await fetch(mailUrl, {
      method: 'POST',
      // A job runs again if the worker crashes after this request. The provider then recognizes the key.
      headers: { 'content-type': 'application/json', 'idempotency-key': `invoice-${invoice.orderId}` },
      body: JSON.stringify({
        to: invoice.email,
        subject: `Your invoice for order ${invoice.orderId}`,
        text: `Please pay ${(invoice.cents / 100).toFixed(2)} EUR.`,
      }),
      signal,
    });
    const failure = `the mail provider responded with ${response.status} ${await response.text()}`;
    // Another attempt cannot repair an invalid mail. Its job stays in the queue as dead, for an operator.
    if (response.status === 400) throw new UnrecoverableError(failure);
    if (!response.ok) throw new Error(failure);

    // The transaction stores this record exactly once, when the job completes.
    const update = { step: 'mailed', attempt };
    await updates.send(update, { key: invoice.orderId, transaction });
  };
}
