// One broker in this process with the HTTP API, and clients for it.
import { connect, type Tidemark } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { HTTP_ENABLED, HttpClient, type Json, type ServerEvent } from './http-client.ts';

export interface HttpBroker {
  broker: TestBroker;
  address: string;
  http: HttpClient;
  admin: Admin;
  tidemark: Tidemark;
}

/** Adds the hooks that start and stop the broker to the current `describe`. They fill in the result. */
export function useHttpBroker(settings: Readonly<Record<string, string>> = {}): HttpBroker {
  const scene = {} as HttpBroker;
  before(async () => {
    scene.broker = await TestBroker.start({ ...HTTP_ENABLED, 'num.partitions': '1', ...settings });
    scene.address = `127.0.0.1:${scene.broker.port}`;
    scene.http = new HttpClient(scene.address);
    scene.admin = new Admin({ brokers: [scene.address] });
    scene.tidemark = connect(scene.address, { onError: () => undefined });
  });
  after(async () => {
    scene.http.close();
    await Promise.all([scene.admin.close(), scene.tidemark.close()]);
    await scene.broker.stop();
  });
  return scene;
}

export const recordsOf = (events: readonly ServerEvent[]): Json[] =>
  events.filter(({ name }) => name === 'message').flatMap(({ data }) => data.records);

/** Resolves with the next event of that name, and skips others. */
export async function nextEvent(
  events: AsyncGenerator<ServerEvent, void>,
  name: string,
): Promise<ServerEvent> {
  for (;;) {
    const { value } = await events.next();
    if (value === undefined) throw new Error(`the stream has ended before the event ${name}`);
    if (value.name === name) return value;
  }
}
