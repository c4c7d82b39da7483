// Tidemark's `Queue` and BullMQ behind one interface, each with its default options.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { connect } from '@tidemark/client';
import { installPackages } from '../npm-packages.ts';

export interface JobData {
  readonly to: string;
  readonly order: number;
}

export interface BenchQueue {
  add(data: JobData): Promise<unknown>;
  /** The fastest way that the library offers. */
  addMany(data: readonly JobData[]): Promise<unknown>;
  process(handler: (data: JobData) => void, concurrency: number): void;
  /** Resolves when the results of all jobs are stored. */
  close(): Promise<void>;
}

/** The part of BullMQ that is used here. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: JobData): Promise<unknown>;
    addBulk(jobs: readonly { name: string; data: JobData }[]): Promise<unknown>;
    close(): Promise<void>;
  };
  readonly Worker: new (
    name: string,
    handler: (job: { readonly data: JobData }) => Promise<void>,
    options: object,
  ) => { close(): Promise<void> };
}

const PACKAGES = ['bullmq@6.9.0', 'ioredis@6.2.0'];

/** BullMQ is not a dependency of the repository, because one of its dependencies has an install script. Its native part comes prebuilt. */
export async function installBullMq(folder: string): Promise<void> {
  await installPackages(folder, PACKAGES);
}

export function tidemarkQueue(address: string, name: string): BenchQueue {
  const tidemark = connect(address);
  const queue = tidemark.queue<JobData>(name);
  return {
    add: (data) => queue.add(data),
    addMany: (data) => Promise.all(data.map((each) => queue.add(each))),
    process: (handler, concurrency) => void queue.process((job) => handler(job.data), { concurrency }),
    close: () => tidemark.close(),
  };
}

/** `folder` is that of `installBullMq`. */
export function bullMqQueue(address: string, name: string, folder: string): BenchQueue {
  const { Queue, Worker } = createRequire(join(folder, 'package.json'))('bullmq') as BullMq;
  const [host, port] = address.split(':');
  const connection = { host, port: Number(port) };
  // By default, finished jobs stay in the memory of Redis forever.
  const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
  const workers: { close(): Promise<void> }[] = [];
  return {
    add: (data) => queue.add('job', data),
    addMany: (data) => queue.addBulk(data.map((each) => ({ name: 'job', data: each }))),
    process: (handler, concurrency) => {
      const handle = (job: { readonly data: JobData }): Promise<void> => {
        handler(job.data);
        return Promise.resolve();
      };
      workers.push(new Worker(name, handle, { connection, concurrency }));
    },
    close: async () => {
      await Promise.all(workers.map((worker) => worker.close()));
      await queue.close();
    },
  };
}
