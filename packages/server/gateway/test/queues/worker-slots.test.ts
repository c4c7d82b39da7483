// The memory limits of a worker's stream, and what happens to jobs that it has not taken yet.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { ANONYMOUS_CALLER, MemoryShares } from '@tidemark/api';
import { NodeMemory } from '@tidemark/async';
import type { QueueJob } from '@tidemark/client';
import { JobReleased } from '@tidemark/client/internal';
import type { ProcessJobsResponse } from '@tidemark/messages';
import type { JobData } from '../../src/queues/queue-client.ts';
import { WorkerOutbox, type JobStream } from '../../src/queues/worker-outbox.ts';
import { MAX_HELD_BYTES, WorkerSlots } from '../../src/queues/worker-slots.ts';

const ID = Uint8Array.of(0);

function jobWith(bytes: number): QueueJob<JobData> {
  const data = new Uint8Array(bytes);
  const record = { topic: 'mails', headers: [], keyBytes: null, valueBytes: data };
  return { data, record, signal: new AbortController().signal } as never;
}

function connectWorker() {
  const client = { isPaused: false, received: [] as ProcessJobsResponse[], take: (): void => undefined };
  const memory = new NodeMemory({} as never, { heapBytes: 2 ** 30, bufferBytes: 2 ** 30 });
  const stream = {
    caller: ANONYMOUS_CALLER,
    memory: memory.open(''),
    isClosed: false,
    pause: () => (client.isPaused = true),
    resume: () => (client.isPaused = false),
    sent: (response: ProcessJobsResponse) => {
      client.received.push(response);
      return new Promise<void>((resolve) => (client.take = resolve));
    },
  } as unknown as JobStream;
  const slots = new WorkerSlots({
    stream,
    outbox: new WorkerOutbox(stream, Infinity),
    shares: new MemoryShares(memory, () => undefined),
    tidemark: undefined as never,
    onChange: () => undefined,
  });
  slots.resize(10);
  return { client, slots };
}

describe('the slots of a worker', () => {
  it('take no more jobs until the client has taken large ones, whose content is then dropped', async () => {
    const { client, slots } = connectWorker();
    const job = jobWith(MAX_HELD_BYTES);
    void slots.deliver(ID, job);
    await nextTurn();
    expect(slots).to.include({ isBehind: true, freeSlots: 9 });
    client.take();
    await nextTurn();
    expect(slots).to.include({ isBehind: false, freeSlots: 9 });
    expect(job.record.valueBytes).to.equal(null);
  });

  it('give back only the jobs that were not sent when they stop', async () => {
    const { client, slots } = connectWorker();
    const results = [jobWith(1), jobWith(1)].map((job, at) =>
      slots.deliver(Uint8Array.of(at), job).catch((error: unknown) => error),
    );
    await nextTurn();
    slots.stop();
    expect(await Promise.race(results)).to.be.instanceOf(JobReleased);
    client.take();
    await nextTurn();
    expect(client.received).to.have.length(1);
    expect(slots).to.include({ hasRunningJobs: true, freeSlots: 0 });
  });

  it('read no more results while large results are not stored', async () => {
    const { client, slots } = connectWorker();
    const job = jobWith(1);
    void slots.deliver(ID, job);
    await nextTurn();
    slots.finish({
      deliveryId: ID,
      completed: { jobs: [], records: [], value: new Uint8Array(MAX_HELD_BYTES) },
    });
    expect(client.isPaused).to.equal(true);
    slots.onHandled(job.record, { thrown: undefined, unstored: undefined, duplicateJobs: [] });
    expect(client.isPaused).to.equal(false);
  });
});
