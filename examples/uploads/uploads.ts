// An upload service: it resizes each image three times, publishes it when all sizes exist, and then calls a
// webhook.
import { connect, RetryAfter } from '@tidemark/client';
import { deleteOldFiles, resize } from './images.ts';
import { callWebhook } from './webhook.ts';

interface Published {
  id: string;
  files: string[];
}

const WIDTHS = [100, 800, 2000];
const retries = { attempts: 10, backoff: '1s', jitter: 0.5 } as const;

export const tidemark = connect(process.env['TIDEMARK_BROKERS'] ?? '127.0.0.1:9290');
const resizes = tidemark.queue<{ file: string; width: number }, string>('resizes', retries);
const uploads = tidemark.queue<{ file: string }, string[]>('uploads', retries);
const webhooks = tidemark.queue<Published>('webhooks', retries);
const cleanups = tidemark.queue<{ days: number }>('cleanups');
const gallery = tidemark.topic<Published>('gallery');

/** Repeating the call with the same ID adds nothing. */
export async function upload(id: string, file: string): Promise<void> {
  const children = WIDTHS.map((width) => ({ queue: resizes, id: `${id}-${width}`, data: { file, width } }));
  await tidemark.addFlow({ queue: uploads, id, data: { file }, children });
}

export async function status(id: string) {
  const job = await uploads.find(id);
  if (job === undefined) return undefined;
  const sizes = await Promise.all(WIDTHS.map((width) => resizes.find(`${id}-${width}`)));
  return { state: job.state, progress: sizes.map((size) => size?.progress ?? 0), files: job.result };
}

export async function work(): Promise<void> {
  resizes.process((job) => resize(job.data, job.progress, job.signal), { concurrency: 3 });

  // The record and the webhook job are written exactly once, also if the process is killed.
  uploads.process(async ({ id, children, transaction }) => {
    const files = (await children<string>()).map((child) => child.result);
    await gallery.send({ id, files }, { key: id, transaction });
    await webhooks.add({ id, files }, { timeout: '30s', transaction });
    console.log(`publishing ${id}`);
    return files;
  });

  // A call can be repeated after a crash. The receiver recognizes that by the ID of the job.
  webhooks.process(async ({ id, data, signal }) => {
    const { ok, status, retryAfterMs } = await callWebhook(id, data, signal);
    if (ok) return;
    const cause = new Error(`the webhook returned ${status}`);
    throw retryAfterMs === undefined ? cause : new RetryAfter(retryAfterMs, { cause });
  });

  cleanups.process((job) => deleteOldFiles(job.data.days));
  await cleanups.cron('nightly', '0 3 * * *', { days: 30 });
}
