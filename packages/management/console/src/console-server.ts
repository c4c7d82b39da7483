// Serves the pages and the JSON API on connections that a listener has accepted.
//
// Contract: an endpoint runs only for a known user, a trusted host and origin, and valid input. An error in a
// request never ends the process.

import { setMaxListeners } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { finished } from 'node:stream/promises';
import { VERSION } from '@tidemark/core';
import { normalizeIpAddress, type PeerConnection } from '@tidemark/net';
import { audited } from './audit-log.ts';
import { ConcurrencyLimit } from './concurrency-limit.ts';
import { ConsoleMemory, MAX_HEADER_BYTES, MAX_LOGIN_BYTES } from './console-memory.ts';
import type { ConsoleOptions } from './console-options.ts';
import { methodOf, type Endpoint, type EndpointContext } from './endpoint.ts';
import { endpoints } from './endpoints/index.ts';
import { HttpError, isExpectedError, statusOf, toApiError } from './errors.ts';
import { BrowserPolicy, SECURITY_HEADERS } from './http/browser-policy.ts';
import { bodyBytes, readBody, readQuery } from './http/request-input.ts';
import { Sessions } from './http/sessions.ts';
import { serveFile } from './http/static-files.ts';
import { openApiDocument } from './openapi.ts';
import { credentialsSchema, type SessionInfo } from './session-schemas.ts';
import { UserClients } from './user-clients.ts';

const API = '/api/';
/** Limits concurrent logins, because passwords are hashed in the same threads that write to the disk. */
const MAX_LOGINS = { total: 16, perCaller: 4, workName: 'logins', callerName: 'address' };
const MAX_BODY_BYTES = 2 * 1024 * 1024;
const REQUEST_TIMEOUT_MS = 30_000;

export class ConsoleServer {
  readonly #options: ConsoleOptions;
  /** A misspelled field is an error, because an action without it could affect more than intended. */
  readonly #endpoints: ReadonlyMap<string, Endpoint> = new Map(
    Object.entries<Endpoint>(endpoints).map(([path, each]) => [
      path,
      { ...each, input: each.input.strict() },
    ]),
  );
  readonly #connections = new WeakMap<Socket, PeerConnection>();
  readonly #http: Server;
  readonly #policy: BrowserPolicy;
  readonly #sessions: Sessions;
  readonly #clients: UserClients;
  readonly #memory: ConsoleMemory;
  readonly #logins = new ConcurrencyLimit(MAX_LOGINS);
  #document: object | undefined;

  constructor(options: ConsoleOptions) {
    const { advertisedHost, clock, clusterId, config, nodeId } = options;
    this.#options = options;
    this.#policy = new BrowserPolicy(advertisedHost, config.get('console.allowed.hosts'));
    this.#sessions = new Sessions(clock, `${clusterId} ${nodeId}`);
    this.#clients = new UserClients(options);
    this.#memory = new ConsoleMemory(options.memory);
    const limits = {
      headersTimeout: 10_000,
      connectionsCheckingInterval: 5_000,
      requestTimeout: REQUEST_TIMEOUT_MS,
      keepAliveTimeout: 65_000,
      maxHeaderSize: MAX_HEADER_BYTES,
    };
    this.#http = createServer(limits, (request, response) => {
      this.#respond(request, response).catch((error: unknown) => this.#fail(response, error));
    });
    this.#http.setTimeout(2 * REQUEST_TIMEOUT_MS);
    // Node enforces the timeouts in `limits` only after the `listening` event. This server receives its
    // sockets through `accept` and never listens, so the event is emitted manually.
    this.#http.emit('listening');
  }

  accept(socket: Socket, connection: PeerConnection): void {
    this.#memory.chargeConnection(socket, normalizeIpAddress(connection.remoteAddress));
    if (socket.destroyed) return;
    this.#connections.set(socket, connection);
    this.#http.emit('connection', socket);
    socket.resume();
  }

  /** Aborts running requests. */
  async close(): Promise<void> {
    this.#http.close().closeAllConnections();
    await this.#clients.close();
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    // Closes connections that pipeline requests, which browsers never do. A response that is queued behind
    // another response has no socket, and would never learn that the connection has closed.
    if (response.socket === null) request.socket.destroy();
    if (request.socket.destroyed) return;
    for (const [name, value] of SECURITY_HEADERS) response.setHeader(name, value);
    this.#policy.checkHost(request.headers);
    const [, path = '', search] = /^([^?]*)(.*)/.exec(request.url!)!;
    if (path.startsWith(API))
      await this.#serveApi(path.slice(API.length), new URLSearchParams(search), request, response);
    else serveFile(path, request, response);
  }

  async #serveApi(
    path: string,
    parameters: URLSearchParams,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    this.#policy.checkOrigin(request.headers);
    if (path === 'session')
      return sendJson(response, 200, this.#describe(await this.#changeSession(request, response)));
    const principal = this.#principalOf(request);
    if (principal === undefined) throw LOGIN_REQUIRED;
    if (path === 'openapi.json')
      return this.#sendResult(
        response,
        (this.#document ??= openApiDocument(this.#endpoints, this.#sessions.cookieName)),
      );
    const endpoint = this.#endpoints.get(path);
    if (endpoint === undefined)
      throw new HttpError(404, 'NOT_FOUND', 'There is no such endpoint. See api/openapi.json.');
    if (request.method !== methodOf(endpoint))
      throw new HttpError(405, 'INVALID_REQUEST', `Use ${methodOf(endpoint)} for ${path}.`);
    await this.#clients.use(
      { principal, host: this.#hostOf(request) },
      this.#signalOf(response),
      async (context) => {
        this.#memory.chargeEndpoint(
          response,
          endpoint.kind === 'action' ? bodyBytes(request, MAX_BODY_BYTES) : 0,
        );
        if (endpoint.kind === 'action')
          return sendJson(response, 200, await this.#act(path, endpoint, request, context));
        const input = readQuery(parameters, endpoint.input);
        if (endpoint.kind === 'query')
          return this.#sendResult(response, endpoint.output.parse(await endpoint.handle(input, context)));
        const { fileName, bytes } = await endpoint.handle(input, context);
        this.#memory.chargeResponse(response, bytes);
        response.setHeader(
          'content-disposition',
          `attachment; filename="${fileName.replaceAll(/[^\w.-]/g, '_')}"`,
        );
        return send(response, 200, 'application/octet-stream', bytes);
      },
    );
  }

  #sendResult(response: ServerResponse, result: unknown): Promise<void> {
    const body = Buffer.from(JSON.stringify(result));
    this.#memory.chargeResponse(response, body);
    return send(response, 200, 'application/json', body);
  }

  async #act(
    action: string,
    endpoint: Endpoint & { kind: 'action' },
    request: IncomingMessage,
    context: EndpointContext,
  ): Promise<unknown> {
    const { config, log } = this.#options;
    if (config.get('console.read.only'))
      throw new HttpError(
        403,
        'READ_ONLY',
        'This console changes nothing (console.read.only). Use the command line.',
      );
    const input = await readBody(request, endpoint.input, MAX_BODY_BYTES);
    // The session may have ended while the body arrived.
    if (this.#principalOf(request) !== context.user.principal) throw LOGIN_REQUIRED;
    const change = { ...context.user, action, target: endpoint.audit(input) };
    return endpoint.output.parse(await audited(log, change, () => endpoint.handle(input, context)));
  }

  /**
   * Logs the user in (POST) or out (DELETE). Returns the principal that is authenticated afterwards, if any.
   */
  async #changeSession(request: IncomingMessage, response: ServerResponse): Promise<string | undefined> {
    const { authentication, log } = this.#options;
    if (request.method === 'DELETE') response.setHeader('set-cookie', this.#sessions.end(request));
    if (request.method !== 'POST') return this.#principalOf(request);
    const credentials = await readBody(request, credentialsSchema, MAX_LOGIN_BYTES);
    if (!('login' in authentication) || !authentication.methods.includes(credentials.method))
      throw new HttpError(
        400,
        'UNSUPPORTED_SASL_MECHANISM',
        `This console has no login with a ${credentials.method}.`,
      );
    const host = this.#hostOf(request);
    const login = await this.#logins.run(host, () => authentication.login(credentials, host));
    log.info({ audit: true, principal: login.principal, host }, 'a user has logged in to the console');
    response.setHeader('set-cookie', this.#sessions.begin(request, login));
    return login.principal;
  }

  #describe(principal: string | undefined): SessionInfo {
    const { authentication, clusterId, config, namespaceOf, nodeId } = this.#options;
    const loginMethods = 'login' in authentication ? [...authentication.methods] : [];
    if (principal === undefined) return { loginMethods };
    const isReadOnly = config.get('console.read.only');
    return {
      loginMethods,
      user: { principal, namespace: namespaceOf(principal), isReadOnly, clusterId, nodeId, version: VERSION },
    };
  }

  #principalOf(request: IncomingMessage): string | undefined {
    const { authentication } = this.#options;
    return 'login' in authentication
      ? this.#sessions.principalOf(request)
      : authentication.principalOf(this.#connections.get(request.socket)!);
  }

  #hostOf({ socket }: IncomingMessage): string {
    return normalizeIpAddress(this.#connections.get(socket)!.remoteAddress);
  }

  #signalOf(response: ServerResponse): AbortSignal {
    const controller = new AbortController();
    setMaxListeners(0, controller.signal);
    const abort = (): void => controller.abort(TIMED_OUT);
    const timer = this.#options.clock.setTimer(REQUEST_TIMEOUT_MS, () => {
      abort();
      // Sends the timeout error without waiting for the handler, because not every call to the cluster can be
      // aborted.
      if (response.req.complete) this.#fail(response, TIMED_OUT);
      // The request body is still arriving, so close the connection instead of responding. After a response,
      // Node would no longer tell the code that reads the body that the connection has closed.
      else response.destroy();
    });
    response.once('close', () => {
      timer.cancel();
      abort();
    });
    return controller.signal;
  }

  #fail(response: ServerResponse, error: unknown): void {
    if (response.destroyed || response.headersSent) return;
    if (!isExpectedError(error)) this.#options.log.error({ err: error }, 'a request to the console failed');
    const shown = isExpectedError(error) ? error : UNEXPECTED;
    void sendJson(response, statusOf(shown), { error: toApiError(shown) });
  }
}

const LOGIN_REQUIRED = new HttpError(401, 'LOGIN_REQUIRED', 'Log in first.');
const TIMED_OUT = new HttpError(
  504,
  'REQUEST_TIMED_OUT',
  `The request took more than ${REQUEST_TIMEOUT_MS / 1_000} s. A change may still have taken effect.`,
);
const UNEXPECTED = new HttpError(
  500,
  'UNKNOWN_SERVER_ERROR',
  'The console has failed. The log of this node has the cause.',
);

/**
 * Resolves when the body has left the memory or the client has gone, so that slow readers count as running
 * requests.
 */
async function send(
  response: ServerResponse,
  status: number,
  type: string,
  body: string | Uint8Array,
): Promise<void> {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
  if (!response.destroyed) await Promise.allSettled([finished(response)]);
}

const sendJson = (response: ServerResponse, status: number, body: unknown): Promise<void> =>
  send(response, status, 'application/json', JSON.stringify(body));
