// Plain gRPC. After UNAVAILABLE, it resumes on the next broker, as it would behind a load balancer.
import { status, type ServiceError } from '@grpc/grpc-js';
import type { RecordReceiptOutput } from '@tidemark/messages';
import { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { until } from '../../eventually.ts';
import { Stubs, type StubStream } from '../protocols/generated-stubs.ts';
import { grpcUser } from '../queues/queue-users.ts';
import type { Defer, Driver } from './driver.ts';

function checkReceipts({ receipts }: { readonly receipts: readonly RecordReceiptOutput[] }): void {
  for (const { error } of receipts) if (error !== null) throw new Error(error.name);
}

/** `writes` selects ProduceRecordStream, or ProduceRecords with IDs. */
export function grpcDriver(addresses: readonly string[], defer: Defer, writes: 'stream' | 'unary'): Driver {
  const brokers = addresses.map((address) => new Stubs(address));
  const caller = new TestCaller(Number(addresses[0]!.split(':')[1]));
  defer(() => [...brokers, caller.client].forEach((client) => client.close()));

  function retry(attempt: (stubs: Stubs) => Promise<unknown>, isOver = () => false): Promise<void> {
    let turn = 0;
    return until(async () => {
      try {
        if (!isOver()) await attempt(brokers[turn++ % brokers.length]!);
        return true;
      } catch (error) {
        if (!isOver() && (error as ServiceError).code !== status.UNAVAILABLE) throw error;
        return false;
      }
    });
  }

  /** Opens the stream again after each failure, until the test ends. */
  function keepOpen<Stream extends { cancel(): void }>(
    open: (stubs: Stubs) => Stream,
    run: (stream: Stream) => Promise<void>,
  ): void {
    let stream: Stream | undefined;
    let isOver = false;
    const running = retry(
      (stubs) => run((stream = open(stubs))),
      () => isOver,
    );
    defer(() => {
      isOver = true;
      stream?.cancel();
      return running;
    });
  }

  function streamWriter(topic: string) {
    const pending: { readonly value: Buffer; readonly resolve: () => void }[] = [];
    let resumeToken: Uint8Array = new Uint8Array(0);
    let resendCount = 0;
    let started: StubStream<'ProduceRecordStream'> | undefined;
    const flush = (from: number): void => {
      if (started === undefined) return;
      for (const { value } of pending.slice(from)) started.send({ write: { topic, records: [{ value }] } });
      resendCount = pending.length;
    };
    keepOpen(
      (stubs) => stubs.open('ProduceRecordStream', { start: { topics: [topic], resumeToken, resendCount } }),
      async (stream) => {
        started = undefined;
        ({ resumeToken } = (await stream.next('started'))!);
        started = stream;
        flush(0);
        for (let result; (result = await stream.next('result')) !== undefined; resendCount--) {
          checkReceipts(result);
          ({ resumeToken } = result);
          pending.shift()!.resolve();
        }
      },
    );
    return (value: string) =>
      new Promise<void>((resolve) => {
        pending.push({ value: Buffer.from(value), resolve });
        flush(-1);
      });
  }

  function unaryWriter(topic: string) {
    let last = Promise.resolve();
    return (id: string) => {
      const request = { topic, records: [{ id, value: Buffer.from(id) }] };
      return (last = last.then(() =>
        retry((stubs) => stubs.call('ProduceRecords', request).then(checkReceipts)),
      ));
    };
  }

  return {
    openWriter: (topic) => Promise.resolve(writes === 'stream' ? streamWriter(topic) : unaryWriter(topic)),
    async tryWrite(topic, value, level) {
      const acks = level === 'all' ? 'ACKS_ALL' : 'ACKS_LEADER';
      const write = { topic, records: [{ value: Buffer.from(value) }] };
      const timeoutMs = level === 'all' ? 2_000 : undefined;
      if (writes === 'unary') {
        checkReceipts(await brokers[0]!.call('ProduceRecords', { ...write, acks }, timeoutMs));
        return;
      }
      const stream = brokers[0]!.open('ProduceRecordStream', { start: { topics: [topic], acks } });
      defer(() => stream.cancel());
      await stream.next('started');
      stream.send({ write });
      checkReceipts((await stream.next('result'))!);
    },
    follow(topic, seen) {
      let resumeToken: Uint8Array = new Uint8Array(0);
      keepOpen(
        (stubs) => stubs.open('ReadRecords', { topic, follow: true, resumeToken }),
        async (stream) => {
          for await (const response of stream) {
            seen.push(...(response.records?.records ?? []).map(({ value }) => String(value)));
            if (response.resumeToken.length > 0) ({ resumeToken } = response);
          }
        },
      );
    },
    async copyNext(input, outputs) {
      const stream = brokers.at(-1)!.open('ConsumeRecords', { join: { group: input, topics: [input] } });
      const { resumeToken } = (await stream.next('joined'))!;
      const { deliveryId, value } = (await stream.next('records'))!.records[0]!;
      const request = {
        writes: outputs.map((topic) => ({ topic, records: [{ value: value! }] })),
        consumed: { resumeToken, deliveryIds: [deliveryId] },
      };
      await retry((stubs) => stubs.call('CommitTransaction', request)).finally(() => stream.end());
    },
    jobs: grpcUser(caller),
  };
}
