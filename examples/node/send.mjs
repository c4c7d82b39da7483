// Stores one record. Usage: node send.mjs TOPIC KEY VALUE
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { close, retry, TryAgain } from './connection.mjs';

function send(topic, key, value) {
  // All attempts have the same ID, so the record is stored once.
  const request = { topic, records: [{ id: randomUUID(), key, value }] };
  // The retries must end while the broker remembers the ID.
  const endMs = performance.now() + 30_000;
  const giveUp = () => performance.now() > endMs;
  let attempts = 0;
  return retry(async ({ recordService }) => {
    const produceRecords = promisify(recordService.produceRecords).bind(recordService);
    // A short deadline detects a dead host. Later ones are longer, in case the network is only slow.
    const deadline = Date.now() + Math.min(++attempts * 3000, 10_000);
    const { receipts } = await produceRecords(request, { deadline });
    const { error } = receipts[0];
    if (error) throw error.retriable ? new TryAgain(error.message) : new Error(error.message);
    return receipts[0];
  }, giveUp);
}

const [topic, key, value] = process.argv.slice(2);
// Pass buffers, because a string in a bytes field would be read as Base64.
const { partition, offset, duplicate } = await send(topic, Buffer.from(key), Buffer.from(value));
// The offset of a duplicate is usually unknown (-1).
console.log(`stored in partition ${partition}`, duplicate ? 'by an earlier attempt' : `at offset ${offset}`);
close();
