// `RecordService` with nothing but grpc-js and the proto files. The streams go to the brokers in turn, which forward records to the leaders.
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { PARTITIONS, type Closable, type StreamClient, type Target } from './stream-client.ts';

interface Fallible {
  readonly error?: { readonly message: string };
}

interface ProduceResponse extends Fallible {
  readonly result?: { readonly receipts: readonly Fallible[] };
}

interface ConsumeResponse extends Fallible {
  readonly records?: { readonly records: readonly { readonly deliveryId: Buffer; readonly value: Buffer }[] };
}

const service = loadSync('tidemark/v1/records.proto', {
  includeDirs: [fileURLToPath(new URL('../../../../proto', import.meta.url))],
  longs: Number,
})['tidemark.v1.RecordService'] as ServiceDefinition;

function check({ error }: Fallible): void {
  if (error !== undefined) throw new Error(error.message);
}

/** An error of the stream or of `onResponse` becomes an unhandled rejection, which fails the load. */
function openStream(
  address: string,
  method: string,
  onResponse: (response: ConsumeResponse & ProduceResponse) => void,
): Closable & { write(request: object): void } {
  // By default, the clients of a process share one connection.
  const client = new Client(address, credentials.createInsecure(), { 'grpc.use_local_subchannel_pool': 1 });
  const { path, requestSerialize, responseDeserialize } = service[method]!;
  const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
  const ended = once(stream, 'end');
  stream.on('data', (response: Fallible) => {
    try {
      check(response);
      onResponse(response);
    } catch (error) {
      stream.destroy(error as Error);
    }
  });
  return {
    write: (request) => void stream.write(request),
    close: async () => {
      stream.end();
      await ended;
      client.close();
    },
  };
}

export function recordServiceClient({ addresses, topic, acks }: Target): StreamClient {
  let streams = 0;
  const nextAddress = (): string => addresses[streams++ % addresses.length]!;
  return {
    maxPendingSends: Infinity,
    openWriter: () => {
      const waiting: (() => void)[] = [];
      const stream = openStream(nextAddress(), 'ProduceRecordStream', ({ result }) => {
        if (result === undefined) return;
        for (const receipt of result.receipts) check(receipt);
        waiting.shift()!();
      });
      stream.write({ start: { topics: [topic], acks: acks === 'all' ? 'ACKS_ALL' : 'ACKS_LEADER' } });
      const produce = (partition: number, records: readonly object[]): Promise<void> => {
        stream.write({ write: { topic, partition, records } });
        return new Promise((resolve) => waiting.push(resolve));
      };
      return Promise.resolve({
        // A request names one partition.
        send: (records) => {
          const shares = Array.from({ length: PARTITIONS }, (): object[] => []);
          for (const { partition, value } of records) shares[partition]!.push({ value });
          return Promise.all(
            shares.flatMap((share, partition) => (share.length === 0 ? [] : produce(partition, share))),
          );
        },
        close: () => stream.close(),
      });
    },
    openReader: (onValue) => {
      const stream = openStream(nextAddress(), 'ConsumeRecords', (response) => {
        const records = response.records?.records ?? [];
        for (const { value } of records) onValue(value);
        if (records.length > 0)
          stream.write({ acknowledge: { deliveryIds: records.map(({ deliveryId }) => deliveryId) } });
      });
      stream.write({ join: { group: topic, topics: [topic] } });
      return Promise.resolve(stream);
    },
  };
}
