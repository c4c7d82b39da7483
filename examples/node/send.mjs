// Stores one record. Usage: node send.mjs TOPIC KEY VALUE
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { connect, retry, TryAgain } from './connection.mjs';

function send(service, topic, key, value) {
  const produceRecords = promisify(service.produceRecords).bind(service);
  // All attempts have the same ID, so the record is stored once.
  const request = { topic, records: [{ id: randomUUID(), key, value }] };
  // The retries must end while the broker remembers the ID.
  const giveUp = AbortSignal.timeout(30_000);
  return retry(async () => {
    const { receipts } = await produceRecords(request, { deadline: Date.now() + 10_000 });
    const { error } = receipts[0];
    if (error) throw error.retriable ? new TryAgain(error.message) : new Error(error.message);
    return receipts[0];
  }, giveUp);
}

const [topic, key, value] = process.argv.slice(2);
const service = connect();
// Pass buffers, because a string in a bytes field would be read as Base64.
const { partition, offset, duplicate } = await send(service, topic, Buffer.from(key), Buffer.from(value));
// The offset of a duplicate is usually unknown (-1).
console.log(`stored in partition ${partition}`, duplicate ? 'by an earlier attempt' : `at offset ${offset}`);
service.close();
