// The memory limits of a worker's stream, and what happens to jobs that it has not taken yet.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import type { QueueJob } from '@tidemark/client';
import { JobReleased } from '@tidemark/client/internal';
import type { ProcessJobsResponse } from '@tidemark/messages';
import { MEMORY_PER_STREAM_BYTES } from '../src/gateway-memory.ts';
import type { JobData } from '../src/queues/queue-client.ts';
import { WorkerOutbox, type JobStream } from '../src/queues/worker-outbox.ts';
import { WorkerSlots } from '../src/queues/worker-slots.ts';

const LIMIT_BYTES = MEMORY_PER_STREAM_BYTES / 2;
const REQUEST_HEADERS = ['kafka_replyTopic', 'kafka_correlationId'].map((key) => ({
  key,
  value: Buffer.from('x'),
}));

function jobWith(bytes: number, headers: readonly object[] = []): QueueJob<JobData> {
  const data = new Uint8Array(bytes);
  const record = { topic: 'mails', headers, keyBytes: null, valueBytes: data };
  return { data, record, signal: new AbortController().signal } as never;
}

function connectWorker() {
  const client = { isPaused: false, received: [] as ProcessJobsResponse[], take: (): void => undefined };
  const stream = {
    caller: {},
    isClosed: false,
    pause: () => (client.isPaused = true),
    resume: () => (client.isPaused = false),
    sent: (response: ProcessJobsResponse) => {
      client.received.push(response);
      return new Promise<void>((resolve) => (client.take = resolve));
    },
  } as unknown as JobStream;
  const slots = new WorkerSlots(stream, new WorkerOutbox(stream), () => undefined);
  slots.resize(10);
  return { client, slots };
}

describe('the slots of a worker', () => {
  it('take no more jobs until the client has taken large ones, whose content is then dropped', async () => {
    const { client, slots } = connectWorker();
    const job = jobWith(LIMIT_BYTES);
    void slots.deliver(job);
    await nextTurn();
    expect(slots).to.include({ isBehind: true, freeSlots: 9 });
    client.take();
    await nextTurn();
    expect(slots).to.include({ isBehind: false, freeSlots: 9 });
    expect(job.record.valueBytes).to.equal(null);
  });

  it('give back only the jobs that were not sent when they stop', async () => {
    const { client, slots } = connectWorker();
    const results = [jobWith(1), jobWith(1)].map((job) =>
      slots.deliver(job).catch((error: unknown) => error),
    );
    await nextTurn();
    slots.stop();
    expect(await Promise.race(results)).to.be.instanceOf(JobReleased);
    client.take();
    await nextTurn();
    expect(client.received).to.have.length(1);
    expect(slots).to.include({ isEmpty: false, freeSlots: 0 });
  });

  it('read no more results while large replies are not stored', async () => {
    const { client, slots } = connectWorker();
    const job = jobWith(1, REQUEST_HEADERS);
    void slots.deliver(job);
    await nextTurn();
    slots.finish({
      deliveryId: 1,
      outcome: 'JOB_OUTCOME_COMPLETED',
      error: '',
      stack: '',
      jobs: [],
      records: [],
      value: new Uint8Array(LIMIT_BYTES),
    });
    expect(client.isPaused).to.equal(true);
    slots.onHandled(job.record);
    expect(client.isPaused).to.equal(false);
  });
});
