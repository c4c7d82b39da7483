// An HTTP client for a console that keeps its cookie. Unlike `fetch`, it can set Host and use a client
// certificate.
import { once } from 'node:events';
import {
  request as httpRequest,
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
} from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import { expect } from 'chai';

type Headers = Readonly<Record<string, string>>;

export interface ConsoleResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export class ConsoleClient {
  cookie = '';
  readonly #url: string;
  readonly #options: RequestOptions;

  constructor(url: string, options: RequestOptions = {}) {
    this.#url = url;
    this.#options = options;
  }

  /** Paths are relative to `api/`. */
  get(path: string, headers?: Headers): Promise<ConsoleResponse> {
    return this.send('GET', path, undefined, headers);
  }

  post(path: string, body: object, headers?: Headers): Promise<ConsoleResponse> {
    return this.send('POST', path, body, headers);
  }

  login(user: string, password: string, headers?: Headers): Promise<ConsoleResponse> {
    return this.post('session', { method: 'password', user, password }, headers);
  }

  send(method: string, path: string, body?: object, headers?: Headers): Promise<ConsoleResponse> {
    return this.#responseTo(this.#request(method, path, headers).end(JSON.stringify(body)));
  }

  /** Resolves when the server waits for the body, with a function that sends it. */
  async beginPost(path: string, body: object): Promise<() => Promise<ConsoleResponse>> {
    const request = this.#request('POST', path, { expect: '100-continue' });
    const response = this.#responseTo(request);
    await Promise.race([once(request, 'continue'), response]);
    return () => {
      request.end(JSON.stringify(body));
      return response;
    };
  }

  #request(method: string, path: string, headers?: Headers): ClientRequest {
    return (this.#url.startsWith('https:') ? httpsRequest : httpRequest)(`${this.#url}/api/${path}`, {
      ...this.#options,
      method,
      headers: { 'content-type': 'application/json', cookie: this.cookie, ...headers },
    });
  }

  async #responseTo(request: ClientRequest): Promise<ConsoleResponse> {
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    this.cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? this.cookie;
    return { status: response.statusCode!, headers: response.headers, text: await readText(response) };
  }
}

export async function expectResponse(
  response: Promise<ConsoleResponse>,
  status: number,
  part = '',
): Promise<void> {
  const { status: actual, text } = await response;
  expect(actual, text).to.equal(status);
  expect(text).to.contain(part);
}
