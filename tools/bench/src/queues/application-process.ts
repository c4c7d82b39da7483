// The application of the queue benchmark. Each load has a new client.
import { randomUUID } from 'node:crypto';
import { clientOf } from '../client-library.ts';
import { serveLoads } from '../side-by-side/application.ts';
import { Meter } from '../side-by-side/meter.ts';
import { jetStreamClient } from './jetstream-client.ts';
import { bullMqClient, tidemarkClient } from './libraries.ts';
import { backlog, finishedJobs, LOADS, type LoadName } from './loads.ts';

export interface LoadRequest {
  readonly library:
    | { readonly checkout: string | undefined }
    | { readonly bullMqFolder: string }
    | { readonly jetStreamFolder: string };
  /** Separated by commas. */
  readonly addresses: string;
  readonly pids: readonly number[];
  readonly load: LoadName | { readonly memoryOf: 'finished' | 'waiting'; readonly jobs: number };
  readonly children: number;
  readonly seconds: number;
}

serveLoads(async ({ library, addresses, pids, load, seconds, children }: LoadRequest) => {
  const client =
    'bullMqFolder' in library
      ? bullMqClient(library.bullMqFolder, addresses)
      : 'jetStreamFolder' in library
        ? await jetStreamClient(library.jetStreamFolder, addresses)
        : tidemarkClient(await clientOf(library.checkout), addresses);
  const newQueue = () => client.queue(`jobs-${randomUUID().slice(0, 8)}`);
  const context = { newQueue, meter: new Meter(pids), seconds, children };
  const figures = await (typeof load === 'string'
    ? LOADS[load].run(context)
    : (load.memoryOf === 'waiting' ? backlog : finishedJobs)(context, load.jobs));
  await client.close();
  return figures;
});
