// The HTTP listener for operators: `/healthz` (the process runs and its disk responds), `/readyz` (the node
// serves and has caught up; otherwise JSON with the reasons) and `/metrics` (Prometheus text format). All
// endpoints are read-only.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';

/**
 * Maximum number of connections. A new connection above the limit closes the one that has been idle the
 * longest.
 */
const MAX_CONNECTIONS = 256;
/**
 * Maximum number of different metrics pages in memory, up to a few MB each. Any number of connections can
 * read the same page.
 */
const MAX_METRICS_PAGES = 6;
/** The estimated size of a metrics page with a few thousand partitions. */
const PAGE_BYTES = 2 * 1024 * 1024;
const MAX_HEADER_BYTES = 16 * 1024;
/** A socket and its parser, with one request. */
const CONNECTION_BYTES = MAX_HEADER_BYTES + 8 * 1024;
/** The listener has memory of its own, so that probes succeed while clients use all of theirs. */
export const HTTP_LISTENER_BYTES = MAX_METRICS_PAGES * PAGE_BYTES + MAX_CONNECTIONS * CONNECTION_BYTES;
/**
 * When `MAX_METRICS_PAGES` is reached, a new request gets the newest page if that page is younger than this.
 * Otherwise the oldest page is dropped and its readers are disconnected.
 */
const SHARED_PAGE_MS = 1_000;
/** A connection that takes longer than this to read its page is closed. */
const READ_TIMEOUT_MS = 10_000;

export type HealthCheck = '/healthz' | '/readyz';
/**
 * Map from the name of each problem that fails a health check to its description. Empty if the check passes.
 */
export type HealthReasons = Readonly<Record<string, string>>;

const STATUS = { '/healthz': ['ok', 'not alive'], '/readyz': ['ready', 'not ready'] } as const;

export interface HttpListenerOptions {
  readonly readiness: { check(path: HealthCheck): HealthReasons | Promise<HealthReasons> };
  readonly metrics: () => Promise<{ readonly contentType: string; readonly text: string }>;
  readonly onError: (cause: unknown) => void;
  /**
   * Called when a connection cannot be accepted, for example because the process has no file descriptors
   * left. The listener keeps accepting connections.
   */
  readonly onNotAccepted: (cause: Error) => void;
  /** Time to read a metrics page, in ms. Default: 10,000. */
  readonly readTimeoutMs?: number;
}

interface Page {
  readonly contentType: string;
  readonly bytes: Buffer;
  readonly renderedAtMs: number;
  /** Connections that have not read the whole page. */
  readonly readers: Set<Socket>;
}

export class HttpListener {
  readonly #server: Server;
  readonly #options: HttpListenerOptions;
  /** Requests that arrive while a page is being rendered share it. */
  #rendering: Promise<Page> | undefined;
  /** Pages that clients are reading, oldest first. */
  readonly #pages = new Set<Page>();
  /** Open connections, in the order of their last response (or of their opening). */
  readonly #connections = new Set<Socket>();
  /** Connections that are waiting for a metrics page or reading one. */
  readonly #readers = new Map<Socket, Page | undefined>();

  constructor(options: HttpListenerOptions) {
    this.#options = options;
    this.#server = createServer(
      {
        requestTimeout: 10_000,
        headersTimeout: 5_000,
        keepAliveTimeout: 15_000,
        maxHeaderSize: MAX_HEADER_BYTES,
      },
      (request, response) => {
        this.#respond(request, response).catch((cause: unknown) => {
          options.onError(cause);
          if (!response.headersSent) response.writeHead(500);
          response.end();
        });
      },
    );
    this.#server.on('connection', (socket: Socket) => this.#connected(socket));
  }

  listen(host: string, port: number): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen({ host, port, exclusive: true }, () => {
        this.#server.removeListener('error', reject);
        this.#server.on('error', this.#options.onNotAccepted);
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  /**
   * At the limit, closes the least recently used connection, so that slow clients do not lock out health
   * probes.
   */
  #connected(socket: Socket): void {
    const [oldest] = this.#connections;
    if (this.#connections.size >= MAX_CONNECTIONS) {
      this.#connections.delete(oldest!);
      oldest!.destroy();
    }
    this.#connections.add(socket);
    socket.once('close', () => this.#connections.delete(socket));
  }

  #onResponse(socket: Socket): void {
    if (this.#connections.delete(socket)) this.#connections.add(socket);
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // A response without a socket waits behind another one. A client that pipelines requests without reading
    // the responses would fill the memory with them.
    if (response.socket === null) request.socket.destroy();
    if (request.socket.destroyed) return;
    response.once('finish', () => this.#onResponse(request.socket));
    const [path = ''] = (request.url ?? '').split('?', 1);
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      json(response, 405, { error: 'only GET is supported' });
      return;
    }
    switch (path) {
      case '/healthz':
      case '/readyz': {
        const reasons = await this.#options.readiness.check(path);
        const [passed, failed] = STATUS[path];
        if (Object.keys(reasons).length === 0) json(response, 200, { status: passed });
        else json(response, 503, { status: failed, reasons });
        return;
      }
      case '/metrics':
        await this.#servePage(request, response);
        return;
      default:
        json(response, 404, { error: 'try /healthz, /readyz or /metrics' });
    }
  }

  async #servePage({ socket }: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#readers.set(socket, undefined);
    const read = (): void => {
      const own = this.#readers.get(socket);
      clearTimeout(deadline);
      socket.off('close', read);
      this.#readers.delete(socket);
      own?.readers.delete(socket);
      if (own?.readers.size === 0) this.#pages.delete(own);
    };
    const deadline = setTimeout(() => socket.destroy(), this.#options.readTimeoutMs ?? READ_TIMEOUT_MS);
    deadline.unref();
    response.once('close', read);
    // If the connection breaks, Node does not close a response that is queued behind another one.
    socket.once('close', read);
    const page = await this.#page();
    if (socket.destroyed) return;
    this.#readers.set(socket, page);
    this.#pages.add(page);
    page.readers.add(socket);
    response.writeHead(200, { 'content-type': page.contentType, 'content-length': page.bytes.length });
    response.end(page.bytes);
  }

  #page(): Promise<Page> {
    if (this.#rendering !== undefined) return this.#rendering;
    const pages = [...this.#pages];
    if (pages.length >= MAX_METRICS_PAGES) {
      const newest = pages.at(-1)!;
      if (performance.now() - newest.renderedAtMs < SHARED_PAGE_MS) return Promise.resolve(newest);
      this.#pages.delete(pages[0]!);
      for (const reader of pages[0]!.readers) reader.destroy();
    }
    this.#rendering = this.#options
      .metrics()
      .then(({ contentType, text }) => ({
        contentType,
        bytes: Buffer.from(text),
        renderedAtMs: performance.now(),
        readers: new Set<Socket>(),
      }))
      .finally(() => {
        this.#rendering = undefined;
      });
    return this.#rendering;
  }
}

function json(response: ServerResponse, code: number, body: unknown): void {
  response.writeHead(code, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}
