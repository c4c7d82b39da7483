// connect-go, the reference implementation of the Connect protocol, makes unary calls with the stubs of
// clients/go.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { go } from '../../clients/toolchains.ts';
import { needs } from '../../requirements.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { HTTP_ENABLED } from './http-client.ts';

const MODULE = fileURLToPath(new URL('connect-go', import.meta.url));
/** In Base64, these bytes have both characters in which its two alphabets differ. */
const BYTES = Buffer.from([0xfb, 0xff, 0xfe, 0]).toString('base64');

/** What the Go program prints. A response has the fields of its own call. */
interface Outcome {
  readonly response?: {
    readonly receipts: readonly { readonly offset?: string }[];
    readonly partitions: readonly object[];
    readonly job: { readonly state: string };
  };
  readonly code?: string;
  readonly message?: string;
}

describe('connect-go @extended', () => {
  let folder: string | undefined;
  let cluster: Cluster | undefined;

  async function call(flags: readonly string[], rpc: string, request: object): Promise<Outcome> {
    const args = [`-url=http://${cluster!.node(1).address}`, ...flags, rpc, JSON.stringify(request)];
    return JSON.parse((await promisify(execFile)(join(folder!, 'call'), args)).stdout) as Outcome;
  }

  before(async function () {
    const [listing] = await Promise.allSettled([go(MODULE, 'list', '-deps', '.')]);
    needs(this, 'client-tools', listing.status === 'fulfilled');
    folder = mkdtempSync(join(tmpdir(), 'tidemark-connect-'));
    await go(MODULE, 'build', '-ldflags=-s', '-o', join(folder, 'call'));
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2, roles: 'broker' }, { id: 3, roles: 'broker' }],
      settings: { ...HTTP_ENABLED, ...ONLY_KILLS_FAIL_OVER, 'replica.lag.time.max.ms': '600000' },
    });
  });

  after(async () => {
    await cluster?.dispose();
    if (folder !== undefined) rmSync(folder, { recursive: true });
  });

  const variants = [[], ['-json'], ['-gzip', '-http2'], ['-json', '-gzip', '-http2'], ['-json', '-gzip']];
  for (const flags of variants) {
    describe(`with ${flags.join(' ') || 'its defaults'}`, () => {
      const topic = `orders${flags.join('')}`;
      before(async () => {
        const created = await call(flags, 'AdminService/CreateTopic', { topic, partitionCount: 1 });
        expect(created.response, created.message).to.include({ partitionCount: 1 });
      });

      it('writes records within a deadline, and gets a receipt for each', async () => {
        const records = [{ value: BYTES }, { key: BYTES }];
        const { response, message } = await call([...flags, '-timeout=10m'], 'RecordService/ProduceRecords', {
          topic,
          records,
        });
        expect(
          response?.receipts.map(({ offset = '0' }) => offset),
          message,
        ).to.deep.equal(['0', '1']);
        const described = await call(flags, 'AdminService/DescribeTopic', { topic });
        expect(described.response?.partitions[0]).to.include({ startOffset: '0', endOffset: '2' });
      });

      it('gets the bytes, enums and 64-bit integers of a job back', async () => {
        const [queue, deliverAtMs] = [`mails${flags.join('')}`, `${Date.now() + 86_400_000}`];
        await call(flags, 'QueueService/AddJobs', {
          queue,
          jobs: [{ id: 'grüße', data: BYTES, deliverAtMs }],
        });
        const { response, message } = await call(flags, 'QueueService/FindJob', { queue, id: 'grüße' });
        expect(response?.job, message).to.include({ id: 'grüße', data: BYTES, dueAtMs: deliverAtMs });
        expect(response?.job.state).to.match(/^QUEUE_JOB_STATE_/);
      });

      it("gets gRPC's code, and the name of the error in an ErrorInfo", async () => {
        for (const [rpc, request, code, name] of [
          ['AdminService/CreateTopic', { topic }, 'already_exists', 'TOPIC_ALREADY_EXISTS'],
          ['AdminService/CreateTopic', { topic: 'a b' }, 'invalid_argument', 'INVALID_TOPIC_EXCEPTION'],
          ['AdminService/DescribeTopic', { topic: 'missing' }, 'not_found', 'UNKNOWN_TOPIC_OR_PARTITION'],
        ] as const) {
          const failed = await call(flags, rpc, request);
          expect(failed).to.deep.include({ code, fromBroker: true, reasons: [`tidemark/${name}`] });
          expect(failed.message).to.match(new RegExp(`^${name}: .`));
        }
        expect(await call(flags, 'AdminService/Unknown', {})).to.include({ code: 'unimplemented' });
      });
    });
  }

  it('passes its deadline on, which ends a write that waits for a frozen replica', async () => {
    const topic = 'frozen';
    await call([], 'AdminService/CreateTopic', { topic, partitionCount: 1, replicationFactor: 3 });
    const write = (...flags: string[]) =>
      call(flags, 'RecordService/ProduceRecords', { topic, records: [{ value: BYTES }] });
    expect(await write()).to.have.property('response');
    cluster!.node(2).server.freeze();
    // If the broker ignored the deadlines, this write would be the first to fail.
    const patient = write('-timeout=10m');
    try {
      // A broker tries to report the cause shortly before the deadline. Both codes mean an unknown outcome.
      const codes = ['unavailable', 'deadline_exceeded'];
      expect((await write('-timeout=300ms')).code).to.be.oneOf(codes);
      const failed = await write('-broker-timeout-ms=300');
      expect(failed.code).to.be.oneOf(codes);
      expect(failed).to.deep.include({ fromBroker: true, reasons: ['tidemark/REQUEST_TIMED_OUT'] });
    } finally {
      cluster!.node(2).server.resume();
    }
    expect(await patient).to.have.property('response');
  });
});
