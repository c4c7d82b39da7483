// The HTTP API. After a 5xx or a broken connection, it goes to the next broker, as it would behind a load
// balancer. Groups and workers exist only in gRPC.
import { until } from '../../eventually.ts';
import { HttpClient, type HttpResponse } from '../http/http-client.ts';
import type { Defer, Driver } from './driver.ts';
import { grpcDriver } from './grpc-driver.ts';

const isBroken = (error: unknown): boolean =>
  /^(ECONN|EPIPE)/.test(String((error as NodeJS.ErrnoException).code));

function requireStored({ status, json }: HttpResponse): void {
  if (status !== 200) throw new Error(`${status} ${json.code.toUpperCase()} ${json.name} ${json.message}`);
}

export function httpDriver(addresses: readonly string[], defer: Defer): Driver {
  const brokers = addresses.map((address) => new HttpClient(address));
  const grpc = grpcDriver(addresses, defer, 'unary');
  let isOver = false;
  defer(() => {
    isOver = true;
    for (const broker of brokers) broker.close();
  });

  /** Repeats `attempt` until it returns true. */
  function retry(attempt: (broker: HttpClient) => Promise<boolean>): Promise<void> {
    let turn = 0;
    return until(async () => {
      try {
        return isOver || (await attempt(brokers[turn++ % brokers.length]!));
      } catch (error) {
        if (!isOver && !isBroken(error)) throw error;
        return false;
      }
    });
  }

  const store = (path: string, body: string): Promise<void> =>
    retry(async (broker) => {
      const response = await broker.post(path, body, { 'idempotency-key': body });
      if (response.status < 500) requireStored(response);
      return response.status === 200;
    });

  return {
    openWriter(topic) {
      let last = Promise.resolve();
      return Promise.resolve(
        (value) => (last = last.then(() => store(`/v1/topics/${topic}/records`, value))),
      );
    },
    async tryWrite(topic, value, acks) {
      const path = `/v1/topics/${topic}/records?acks=${acks === 'all' ? 'all' : 1}`;
      requireStored(
        await brokers[0]!.post(path, value, acks === 'all' ? { 'connect-timeout-ms': '2000' } : {}),
      );
    },
    follow(topic, seen) {
      let lastId: string | undefined;
      void retry(async (broker) => {
        for await (const { name, id, data } of broker.events(
          `/v1/topics/${topic}/records?follow=true`,
          lastId,
        )) {
          if (name === 'message') seen.push(...data.records.map(({ value }) => value));
          lastId = id;
        }
        return false;
      });
    },
    copyNext: (input, outputs) => grpc.copyNext(input, outputs),
    jobs: {
      async add(queue, jobs) {
        for (const { data } of jobs) await store(`/v1/queues/${queue}/jobs`, JSON.stringify(data));
      },
      work: (queue, slots) => grpc.jobs.work(queue, slots),
    },
  };
}
