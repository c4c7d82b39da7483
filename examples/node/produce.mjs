// Stores each line "KEY VALUE" of the input once and in order. Usage: node produce.mjs TOPIC
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { close, liveness, retry, withStream } from './connection.mjs';

const [MAX_PENDING_WRITES, WRITE_RECORDS, WRITE_BYTES] = [8, 500, 256 * 1024];

/** Stores the records of a Readable in object mode, until it ends. */
async function produce(topic, records) {
  const batches = inBatches(records);
  const pending = []; // These writes have no result yet.
  let resumeToken;

  async function attempt(send, receive) {
    send({ start: { topics: [topic], resumeToken, resendCount: pending.length, liveness } });
    let started;
    while (!started) ({ started } = await receive());
    resumeToken = started.resumeToken;
    for (const write of pending) send({ write });
    for (;;) {
      if (pending.length === 0 || (pending.length < MAX_PENDING_WRITES && records.readableLength > 0)) {
        const { done, value } = await batches.next();
        if (done) return;
        pending.push({ topic, records: value });
        send({ write: pending.at(-1) });
        continue;
      }
      const { result } = await receive();
      if (!result) continue;
      resumeToken = result.resumeToken;
      pending.shift();
      for (const { error } of result.receipts) if (error) throw new Error(`${error.name}: ${error.message}`);
    }
  }
  await retry(({ recordService }) => withStream(recordService.produceRecordStream(), attempt));
}

/** Each batch waits for one record and adds those that are ready. */
async function* inBatches(records) {
  let [batch, bytes] = [[], 0];
  for await (const record of records) {
    batch.push(record);
    bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
    if (records.readableLength > 0 && batch.length < WRITE_RECORDS && bytes < WRITE_BYTES) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
}

async function* readLines() {
  for await (const line of createInterface({ input: process.stdin })) {
    const [key] = line.split(' ', 1);
    yield { key: Buffer.from(key), value: Buffer.from(line.slice(key.length + 1)) };
  }
}

await produce(process.argv[2], Readable.from(readLines(), { highWaterMark: 1000 }));
close();
