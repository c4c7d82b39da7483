// A receiver of webhooks that a test controls, and `tidemark queue push` in the process of the test.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { Interruption, runCommandLine } from '@tidemark/cli';

export const newSecret = (): string => `whsec_${randomBytes(32).toString('base64')}`;

export interface Post {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly headers: Record<string, string>;
  readonly body: Buffer;
}

export interface TestReceiver {
  readonly url: string;
  readonly posts: readonly Post[];
  close(): Promise<void>;
}

/** `respond` gets each post with its number, starting at 1. */
export async function startReceiver(
  respond: (post: Post, count: number) => unknown,
  { tls, port = 0 }: { readonly tls?: ServerOptions; readonly port?: number } = {},
): Promise<TestReceiver> {
  const posts: Post[] = [];
  const server = tls === undefined ? createServer() : createTlsServer(tls);
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    void buffer(request).then(
      (body) => {
        const post = { request, response, body, headers: request.headers as Record<string, string> };
        return respond(post, posts.push(post));
      },
      () => response.destroy(),
    );
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return {
    url: `http${tls === undefined ? '' : 's'}://127.0.0.1:${(server.address() as AddressInfo).port}/mail`,
    posts,
    async close() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}

export class RunningPush {
  stdout = '';
  stderr = '';
  readonly exitCode: Promise<number>;
  readonly #interruption = new Interruption();

  /** `args` are the words after `tidemark queue push`. */
  constructor(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
    const stdout = new PassThrough().on('data', (chunk) => (this.stdout += String(chunk)));
    const stderr = new PassThrough().on('data', (chunk) => (this.stderr += String(chunk)));
    const io = { stdin: new PassThrough(), stdout, stderr, environment };
    this.exitCode = runCommandLine(['queue', 'push', ...args], io, this.#interruption);
  }

  stop(): Promise<number> {
    this.#interruption.request('SIGTERM');
    return this.exitCode;
  }
}
