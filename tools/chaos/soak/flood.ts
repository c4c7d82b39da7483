// A process that keeps more writes open than the brokers can finish in time, and then prints how many calls
// ended with each gRPC status. It sends one encoded request again and again, because generated stubs would
// need more CPU time than the brokers.
import { readFileSync } from 'node:fs';
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { setTimeout as pause } from 'node:timers/promises';
import { publicMethods } from '../../../test/integration/protocols/generated-stubs.ts';
import type { SoakCluster } from './soak-cluster.ts';

/** The only argument of the process, as JSON. */
export interface Flood {
  readonly client: SoakCluster['client'];
  readonly topic: string;
  readonly durationMs: number;
}

const CONNECTIONS_PER_BROKER = 20;
const CALLERS_PER_CONNECTION = 50;
const RECORDS_PER_CALL = 200;
const DEADLINE_MS = 2_000;
const PAUSE_AFTER_FAILURE_MS = 500;

const { client, topic, durationMs } = JSON.parse(process.argv[2]!) as Flood;
const { brokers, config } = client;
const { path, requestSerialize } = publicMethods.ProduceRecords;
const records = Array.from({ length: RECORDS_PER_CALL }, (_, at) => ({
  key: Buffer.from(`${at}`),
  value: Buffer.alloc(50),
}));
const message = requestSerialize({ topic, records });
const frame = Buffer.concat([Buffer.alloc(5), message]);
frame.writeUInt32BE(message.length, 1);
const headers = {
  ':method': 'POST',
  ':path': path,
  'content-type': 'application/grpc',
  te: 'trailers',
  'grpc-timeout': `${DEADLINE_MS}m`,
  authorization: `Basic ${btoa(`${config['sasl.username']}:${config['sasl.password']}`)}`,
};
const statuses: Record<string, number> = {};

function call(session: ClientHttp2Session): Promise<string> {
  return new Promise((resolve) => {
    let status = 'none';
    const readStatus = (received: IncomingHttpHeaders): void => {
      status = String(received['grpc-status'] ?? status);
    };
    session
      .request(headers)
      .on('response', readStatus)
      .on('trailers', readStatus)
      .on('error', () => undefined)
      .on('close', () => resolve(status))
      .resume()
      .end(frame);
  });
}

async function keepCalling(session: ClientHttp2Session): Promise<void> {
  while (!session.closed && !session.destroyed) {
    const status = await call(session);
    statuses[status] = (statuses[status] ?? 0) + 1;
    if (status !== '0') await pause(PAUSE_AFTER_FAILURE_MS);
  }
}

const ca = readFileSync(config['ssl.truststore.location']);
for (let at = 0; at < CONNECTIONS_PER_BROKER * brokers.length; at++) {
  const session = connect(`https://${brokers[at % brokers.length]!}`, { ca }).on('error', () => undefined);
  for (let caller = 0; caller < CALLERS_PER_CONNECTION; caller++) void keepCalling(session);
}
await pause(durationMs);
process.stdout.write(`${JSON.stringify(statuses)}\n`, () => process.exit(0));
