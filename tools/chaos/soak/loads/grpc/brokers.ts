// Calls the brokers with generated stubs of `tidemark.v1`, following the rules of docs/reference/grpc.md.
import { readFileSync } from 'node:fs';
import { credentials, Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { messageOf } from '@tidemark/harness';
import {
  Stubs,
  type RpcRequest,
  type RpcResponse,
  type StubStream,
} from '../../../../../test/integration/protocols/generated-stubs.ts';
import { USER } from '../../soak-cluster.ts';
import type { Workload } from '../../workload.ts';

export const LIVENESS = { heartbeatIntervalMs: 2_000 };
const RESUME_BACKOFF_MS = 500;
/** A fault may cause these statuses. Any other status would stop an application, so it is a violation. */
const RETRIABLE = new Set([
  status.UNAVAILABLE,
  status.DEADLINE_EXCEEDED,
  status.RESOURCE_EXHAUSTED,
  status.CANCELLED,
  status.INTERNAL,
]);

type StreamName = 'ProduceRecordStream' | 'ConsumeRecords' | 'ProcessJobs';

export interface StreamClient<Name extends StreamName> {
  /** Returns the first request of each stream. Streams are numbered from 1. */
  readonly start: (streamNumber: number) => RpcRequest<Name>;
  readonly onResponse: (response: RpcResponse<Name>, stream: StubStream<Name>) => void;
  /**
   * The response with this number is dropped and its stream is cancelled, as if the connection had broken.
   * At the low rates of the soak test, faults alone would rarely strike while a response is in flight.
   */
  readonly breakAt: number;
}

export const keyOf = (deliveryId: Uint8Array): string => Buffer.from(deliveryId).toString('hex');

export class Brokers {
  readonly #load: Workload;
  readonly #stubs: readonly Stubs[];
  #calls = 0;
  #clients = 0;

  constructor(load: Workload) {
    const { brokers, config } = load.client;
    const login = credentials.createFromMetadataGenerator((_, respond) => {
      const metadata = new Metadata();
      metadata.set('authorization', `Basic ${btoa(`${USER.username}:${USER.password}`)}`);
      respond(null, metadata);
    });
    const secure = credentials.createSsl(readFileSync(config['ssl.truststore.location'])).compose(login);
    this.#load = load;
    this.#stubs = brokers.map((address) => new Stubs(address, {}, secure));
  }

  /** Returns the stubs of each broker in turn. */
  next(): Stubs {
    return this.#stubs[this.#calls++ % this.#stubs.length]!;
  }

  /**
   * Keeps a stream open until the process ends. When the stream fails or falls silent, uses the next broker.
   */
  keepOpen<Name extends StreamName>(name: Name, { start, onResponse, breakAt }: StreamClient<Name>): void {
    const firstBroker = this.#clients++;
    let streamNumber = 0;
    this.#load.forever(RESUME_BACKOFF_MS, async () => {
      streamNumber++;
      const stream = this.#stubs[(firstBroker + streamNumber) % this.#stubs.length]!.open(
        name,
        start(streamNumber),
      );
      const silence = setTimeout(() => stream.cancel(), 3 * LIVENESS.heartbeatIntervalMs);
      let responses = 0;
      try {
        for await (const response of stream) {
          if (++responses === breakAt) return;
          silence.refresh();
          onResponse(response, stream);
        }
      } catch (error) {
        this.onError(name, error);
      } finally {
        clearTimeout(silence);
        stream.cancel();
      }
    });
  }

  onError(call: string, error: unknown): void {
    const text = `${call}: ${messageOf(error)}`;
    if (RETRIABLE.has((error as ServiceError).code)) this.#load.onError(text);
    else this.#load.options.report(`final-status: ${text}`);
  }
}
