// The application of the gRPC benchmark. It loads only the library that it measures.
import { clientOf } from '../client-library.ts';
import { serveLoads } from '../side-by-side/application.ts';
import { Meter } from '../side-by-side/meter.ts';
import { LOADS, type LoadName } from './loads.ts';
import type { StreamClient, Target } from './stream-client.ts';
import { tidemarkClient } from './tidemark-client.ts';

export interface LoadRequest extends Target {
  readonly library: 'kafkajs' | 'record-service' | { readonly checkout: string | undefined };
  readonly pids: readonly number[];
  readonly load: LoadName;
  readonly seconds: number;
}

async function openClient({ library, ...target }: LoadRequest): Promise<StreamClient> {
  if (library === 'kafkajs') return (await import('./kafkajs-client.ts')).kafkaJsClient(target);
  if (library === 'record-service')
    return (await import('./record-service-client.ts')).recordServiceClient(target);
  return tidemarkClient(await clientOf(library.checkout), target);
}

serveLoads(async (request: LoadRequest) =>
  LOADS[request.load].run(await openClient(request), new Meter(request.pids), request.seconds),
);
