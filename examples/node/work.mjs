// Runs the jobs of a queue, until Ctrl-C. Usage: node work.mjs QUEUE
import { close, liveness, maxMessageBytes, retry, withStream } from './connection.mjs';

/** Runs up to `slots` jobs at a time. When `signal` is aborted, it finishes them and returns. */
async function work(queue, slots, handle, signal) {
  const unconfirmed = new Map(); // Each entry has a delivery ID, and an outcome once the job has ended.
  const isDone = () => signal.aborted && unconfirmed.size === 0;
  let resumeToken;
  let streamNumber = 0;
  let update = () => {}; // Sends on the current stream.
  signal.addEventListener('abort', () => update({ slots: 0 }));

  async function run({ deliveryId, data }) {
    const entry = { deliveryId };
    unconfirmed.set(deliveryId.toString('hex'), entry);
    try {
      entry.outcome = { completed: { value: Buffer.from(JSON.stringify((await handle(data)) ?? null)) } };
    } catch (error) {
      entry.outcome = { failed: { error: String(error) } };
    }
    update({ results: [{ deliveryId, ...entry.outcome }] });
  }

  async function attempt(send, receive) {
    const deliveryIds = [...unconfirmed.values()].map(({ deliveryId }) => deliveryId);
    const resume = resumeToken && { resumeToken, streamNumber: ++streamNumber, deliveryIds };
    send({ start: { queue, slots: signal.aborted ? 0 : slots, resume, liveness, maxMessageBytes } });
    update = (fields) => send({ update: fields });
    for (const { deliveryId, outcome } of unconfirmed.values())
      if (outcome) update({ results: [{ deliveryId, ...outcome }] });
    while (!isDone()) {
      const { started, job, confirmed, lost, warning } = await receive();
      if (started) resumeToken = started.resumeToken;
      if (job) void run(job);
      if (lost ?? warning) console.error(lost ?? warning); // A long job should stop when it is lost.
      for (const { deliveryId, error } of confirmed?.results ?? []) {
        unconfirmed.delete(deliveryId.toString('hex'));
        if (error) console.error('a result was rejected:', error.message);
      }
    }
  }
  await retry(({ queueService }) => withStream(queueService.processJobs(), attempt), isDone);
}

function sendMail(data) {
  const { to } = JSON.parse(data);
  if (!to.includes('@')) throw new Error(`invalid address: ${to}`);
  console.log('sent to', to);
}

const stop = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => stop.abort());
await work(process.argv[2], 10, sendMail, stop.signal);
close();
