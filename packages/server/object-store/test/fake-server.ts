// An HTTP server whose responses a test chooses, and S3 clients for it.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { brokerConfigs, describeProblems, resolveConfig, type BrokerConfig } from '@tidemark/config';
import type { ObjectStore, ObjectStoreError } from '@tidemark/core';
import { openObjectStore } from '@tidemark/object-store';

export type Settings = Readonly<Record<string, string>>;
export const KEYS = { AWS_ACCESS_KEY_ID: 'key-id', AWS_SECRET_ACCESS_KEY: 'hunter2' };

export function configOf(settings: Settings): BrokerConfig {
  const resolved = resolveConfig(brokerConfigs, {
    options: { 'remote.log.storage.url': 's3://bucket/pre', ...settings },
  });
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return resolved.config;
}

/** `ok`, or the code and message of the error. */
export const outcomeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'ok',
    (error: unknown) => `${(error as ObjectStoreError).code}: ${(error as Error).message}`,
  );

export class FakeServer {
  readonly server: Server;
  readonly requests: IncomingMessage[] = [];
  readonly #stores: ObjectStore[] = [];
  handle: (request: IncomingMessage, response: ServerResponse, body: Buffer) => unknown = (_, response) =>
    response.writeHead(200, { etag: '"1"' }).end();

  private constructor(server: Server) {
    this.server = server.on('request', (request, response) => {
      this.requests.push(request);
      buffer(request).then(
        (body) => this.handle(request, response, body),
        () => response.destroy(),
      );
    });
  }

  static async start(server = createServer()): Promise<FakeServer> {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return new FakeServer(server);
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  respondWith(status: number, body = '', headers: Settings = {}): void {
    this.handle = (_, response) => response.writeHead(status, headers).end(body);
  }

  async connect(settings: Settings = {}, environment: Settings = KEYS): Promise<ObjectStore> {
    const store = await openObjectStore(
      configOf({ 'remote.log.storage.s3.endpoint': this.url, ...settings }),
      environment,
    );
    this.#stores.push(store);
    return store;
  }

  close(): void {
    for (const store of this.#stores) store.close();
    this.server.close().closeAllConnections();
  }
}
