// The Node application of the stream benchmark. It loads only the library that it measures.
import { clientOf } from '../../client-library.ts';
import { serveLoads } from '../../side-by-side/application.ts';
import { Meter } from '../../side-by-side/meter.ts';
import type { Load } from '../clients.ts';
import { NODE_LOADS } from './loads.ts';
import type { StreamClient, Target } from './stream-client.ts';
import { tidemarkClient } from './tidemark-client.ts';

export interface LoadRequest extends Target {
  readonly library: 'kafkajs' | { readonly checkout: string | undefined };
  readonly pids: readonly number[];
  readonly load: Load;
  readonly seconds: number;
}

async function openClient({ library, ...target }: LoadRequest): Promise<StreamClient> {
  if (library === 'kafkajs') return (await import('./kafkajs-client.ts')).kafkaJsClient(target);
  return tidemarkClient(await clientOf(library.checkout), target);
}

serveLoads(async (request: LoadRequest) =>
  NODE_LOADS[request.load]!(await openClient(request), new Meter(request.pids), request.seconds),
);
