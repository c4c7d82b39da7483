// Prints records as a member of a group, until Ctrl-C. Usage: node consume.mjs GROUP TOPIC
import { close, liveness, maxMessageBytes, retry, withStream } from './connection.mjs';

/** Leaves the group when `signal` is aborted, so that other members take over at once. */
async function consume(group, topic, handle, signal) {
  const processed = new Map(); // The broker has not confirmed these acknowledgements yet.
  // A rebalance waits up to 30 s for the unacknowledged records, so their number is kept small.
  const join = { group, topics: [topic], liveness, maxMessageBytes, maxUnacknowledged: 100 };
  let resumeToken;
  let streamNumber = 0;

  async function attempt(send, receive) {
    const processedDeliveryIds = [...processed.values()];
    streamNumber++;
    send({ join: { ...join, resumeToken, streamNumber, processedDeliveryIds } });
    while (!signal.aborted) {
      const response = await receive();
      const { kind, joined, records, acknowledged, lost } = response;
      if (joined) resumeToken = joined.resumeToken;
      if (['lost', 'gap', 'topicDeleted', 'warning'].includes(kind)) console.error(kind, response[kind]);
      for (const id of (acknowledged ?? lost)?.deliveryIds ?? []) processed.delete(id.toString('hex'));
      for (const record of records?.records ?? []) {
        if (signal.aborted) break;
        await handle(record);
        processed.set(record.deliveryId.toString('hex'), record.deliveryId);
        send({ acknowledge: { deliveryIds: [record.deliveryId] } });
      }
    }
  }
  const giveUp = () => signal.aborted;
  await retry(({ recordService }) => withStream(recordService.consumeRecords(), attempt), giveUp);
}

const stop = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
const [group, topic] = process.argv.slice(2);
await consume(group, topic, ({ key = '', value = '' }) => console.log(`${key} ${value}`), stop.signal);
close();
