// Tidemark's `Queue` and BullMQ behind one interface. Jobs have three attempts, 50 ms apart. Other options
// have their defaults, so both keep finished jobs with their results.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { ClientLibrary } from '../client-library.ts';
import { installPackages } from '../npm-packages.ts';

export interface JobData {
  readonly to: string;
  readonly text?: string;
  readonly sequence: number;
  /** When the job should start, by `performance.now()`. */
  readonly dueMs?: number;
}

export interface JobResult {
  readonly receipt: number;
}

export interface BenchQueue {
  readonly name: string;
  add(
    data: JobData,
    options?: { readonly id?: string; readonly delay?: number | undefined },
  ): Promise<{ readonly id: string }>;
  /** The fastest way that the library offers. */
  addMany(data: readonly JobData[]): Promise<unknown>;
  /** Adds a job and waits for its result. */
  request(data: JobData): Promise<unknown>;
  /** Adds a job that waits for children in another queue. */
  addFlow(data: JobData, childQueue: BenchQueue, children: readonly JobData[]): Promise<unknown>;
  /** Undefined unless the job is completed. */
  findResult(id: string): Promise<unknown>;
  /** The first attempt is 1. */
  process(
    handler: (data: JobData, attempt: number) => JobResult | Promise<JobResult>,
    concurrency: number,
  ): void;
}

export interface QueueClient {
  queue(name: string): BenchQueue;
  close(): Promise<void>;
}

interface Closable {
  close(): Promise<void>;
}

/** The part of BullMQ that is used here. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => Closable & {
    add(
      name: string,
      data: JobData,
      options?: object,
    ): Promise<{ readonly id: string; waitUntilFinished(events: Closable): Promise<unknown> }>;
    addBulk(jobs: readonly { name: string; data: JobData }[]): Promise<unknown>;
    getJob(id: string): Promise<{ readonly returnvalue: unknown } | undefined>;
  };
  readonly FlowProducer: new (options: object) => Closable & { add(flow: object): Promise<unknown> };
  readonly QueueEvents: new (
    name: string,
    options: object,
  ) => Closable & { waitUntilReady(): Promise<unknown> };
  readonly Worker: new (
    name: string,
    handler: (job: { readonly data: JobData; readonly attemptsMade: number }) => unknown,
    options: object,
  ) => Closable;
}

export const BULLMQ_VERSION = '6.9.0';
export const RETRIES = { attempts: 3, backoff: 50 };

/**
 * BullMQ is not a dependency of the repository, because one of its dependencies has an install script. Its
 * native part comes prebuilt.
 */
export async function installBullMq(folder: string): Promise<void> {
  await installPackages(folder, [`bullmq@${BULLMQ_VERSION}`, 'ioredis@6.2.0']);
}

export function tidemarkClient({ connect }: ClientLibrary, addresses: string): QueueClient {
  // Like BullMQ, the client must not print the jobs that fail on purpose.
  const tidemark = connect(addresses, { onError: () => undefined });
  return {
    queue: (name) => {
      const queue = tidemark.queue<JobData>(name, RETRIES);
      return {
        name,
        add: (data, options) => queue.add(data, options),
        addMany: (data) => Promise.all(data.map((each) => queue.add(each))),
        request: (data) => queue.request(data),
        addFlow: (data, childQueue, children) =>
          tidemark.addFlow({
            queue,
            data,
            children: children.map((each) => ({ queue: childQueue.name, data: each })),
          }),
        findResult: async (id) => (await queue.find(id))?.result,
        process: (handler, concurrency) =>
          void queue.process((job) => handler(job.data, job.attempt), { concurrency }),
      };
    },
    close: () => tidemark.close(),
  };
}

/** `folder` is that of `installBullMq`. */
export function bullMqClient(folder: string, address: string): QueueClient {
  const { FlowProducer, Queue, QueueEvents, Worker } = createRequire(join(folder, 'package.json'))(
    'bullmq',
  ) as BullMq;
  const [host, port] = address.split(':');
  const connection = { host, port: Number(port) };
  const opened: Closable[] = [];
  let flows: InstanceType<BullMq['FlowProducer']> | undefined;
  const openEvents = async (name: string): Promise<Closable> => {
    const events = new QueueEvents(name, { connection });
    opened.push(events);
    await events.waitUntilReady();
    return events;
  };
  return {
    queue: (name) => {
      const queue = new Queue(name, { connection, defaultJobOptions: RETRIES });
      opened.push(queue);
      let events: Closable | undefined;
      return {
        name,
        add: (data, options) => queue.add('job', data, { jobId: options?.id, delay: options?.delay }),
        addMany: (data) => queue.addBulk(data.map((each) => ({ name: 'job', data: each }))),
        request: async (data) => {
          events ??= await openEvents(name);
          return (await queue.add('job', data)).waitUntilFinished(events);
        },
        addFlow: (data, childQueue, children) => {
          if (flows === undefined) opened.push((flows = new FlowProducer({ connection })));
          const jobIn = (queueName: string, each: JobData) => ({
            name: 'job',
            queueName,
            data: each,
            opts: RETRIES,
          });
          return flows.add({
            ...jobIn(name, data),
            children: children.map((each) => jobIn(childQueue.name, each)),
          });
        },
        findResult: async (id) => (await queue.getJob(id))?.returnvalue ?? undefined,
        process: (handler, concurrency) => {
          opened.push(
            new Worker(name, (job) => handler(job.data, job.attemptsMade + 1), { connection, concurrency }),
          );
        },
      };
    },
    close: async () => {
      await Promise.all(opened.map((part) => part.close()));
    },
  };
}
