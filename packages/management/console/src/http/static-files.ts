// Serves the pages from memory. They are public, because they contain no data.

import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { pages } from '#pages';
import { HttpError } from '../errors.ts';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.css': 'text/css',
  '.js': 'text/javascript',
  '.txt': 'text/plain',
  '.svg': 'image/svg+xml',
};

const files = new Map(
  Object.entries(pages).map(([name, base64]) => {
    const gzip = Buffer.from(base64, 'base64');
    const etag = `W/"${createHash('sha256').update(gzip).digest('base64url')}"`;
    const headers = {
      'content-type': `${TYPES[extname(name)]!}; charset=utf-8`,
      'cache-control': 'no-cache',
      vary: 'accept-encoding',
      etag,
    };
    return [name === 'index.html' ? '/' : `/${name}`, { gzip, plain: gunzipSync(gzip), headers }];
  }),
);

export function serveFile(path: string, request: IncomingMessage, response: ServerResponse): void {
  const file = files.get(path);
  if (file === undefined)
    throw new HttpError(
      404,
      'NOT_FOUND',
      'There is no such page. A proxy must remove its prefix from the path.',
    );
  const { gzip, plain, headers } = file;
  if (request.headers['if-none-match'] === headers.etag) response.writeHead(304, headers).end();
  else if (request.headers['accept-encoding']?.includes('gzip') === true)
    response.writeHead(200, { ...headers, 'content-encoding': 'gzip' }).end(gzip);
  else response.writeHead(200, headers).end(plain);
}
