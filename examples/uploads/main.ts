// `main.ts work` runs the workers. `main.ts serve` serves PUT and GET of /uploads/ID.
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { status, tidemark, upload, work } from './uploads.ts';

async function respond({ method, url = '' }: IncomingMessage): Promise<[status: number, body: unknown]> {
  const id = /^\/uploads\/(\w{1,64})$/.exec(url)?.[1];
  if (id === undefined) return [404, { error: 'use /uploads/ID' }];
  if (method === 'PUT') {
    await upload(id, `${id}.jpg`);
    return [202, { id }];
  }
  const found = await status(id);
  return found === undefined ? [404, { error: 'unknown upload' }] : [200, found];
}

function serve(): Server {
  const server = createServer((request, response) => {
    void respond(request)
      .catch((error: unknown) => [503, { error: String(error) }] as const)
      .then(([code, body]) =>
        response.writeHead(code, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`),
      );
  });
  return server.listen(Number(process.env['PORT'] ?? 3000), '127.0.0.1', () =>
    console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`),
  );
}

const server = process.argv[2] === 'serve' ? serve() : undefined;
// Lets running handlers finish. The process then ends by itself.
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    server?.close();
    void tidemark.close();
  });
}
if (server === undefined) await work();
