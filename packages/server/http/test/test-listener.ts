// A listener with the HTTP API, whose handlers, memory and scheduler the test controls.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { NodeMemory, TURN_MS, WorkScheduler } from '@tidemark/async';
import { NodeClock } from '@tidemark/broker';
import type { Clock, TidemarkError } from '@tidemark/core';
import {
  defaultGrpcLimits,
  directCallOf,
  errorStatus,
  GrpcListener,
  ListenerMemory,
  serverRecordService,
  takeRequest,
  type GrpcLimits,
  type UnaryHandler,
  type UnaryServerCall,
} from '@tidemark/grpc';
import { ApiServer, type ApiServerOptions } from '@tidemark/http';
import type { ProduceRecordsRequestOutput, ReadRecordsResponse } from '@tidemark/messages';
import { until } from '../../../../test/eventually.ts';
import { HttpClient, type HttpClientOptions } from '../../../../test/integration/http/http-client.ts';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';

export const RECORDS = '/v1/topics/orders/records';
export const MIB = 1024 * 1024;

/** A call of ProduceRecords that has reached its handler. */
export interface Write {
  readonly call: UnaryServerCall;
  readonly request: ProduceRecordsRequestOutput;
  readonly value: string;
  confirm(): void;
  fail(error: TidemarkError): void;
}

/** A call of ReadRecords that has reached its handler. */
export interface Read {
  readonly call: UnaryServerCall;
  send(message: ReadRecordsResponse, written?: () => void): void;
  fail(error: TidemarkError): void;
}

export interface TestListenerOptions extends Partial<GrpcLimits>, Partial<ApiServerOptions> {
  readonly bufferBytes?: number;
  /** Each write uses up a turn, and only `loop.turn` begins the next one. */
  readonly isBusy?: boolean;
}

export class TestListener {
  readonly writes: Write[] = [];
  readonly reads: Read[] = [];
  readonly bugs: unknown[] = [];
  readonly loop = new ManualLoop();
  readonly scheduler = new WorkScheduler({ monotonicMs: () => this.nowMs } as Clock, this.loop);
  readonly memory: NodeMemory;
  readonly listener: GrpcListener;
  /** The time of `scheduler`. */
  nowMs = 0;
  port = 0;
  onWrite = (write: Write): void => write.confirm();
  onRead: (read: Read) => void = () => undefined;
  readonly #closers: (() => void)[] = [];

  private constructor({ bufferBytes = 256 * MIB, ...options }: TestListenerOptions) {
    const api = {
      allowedOrigins: [],
      ownHosts: [],
      onBug: (bug: unknown) => this.bugs.push(bug),
      ...options,
    };
    this.memory = new NodeMemory(new NodeClock(), { heapBytes: 256 * MIB, bufferBytes });
    const limits: GrpcLimits = {
      ...defaultGrpcLimits,
      beginTimeoutMs: 600_000,
      http: (shared) => new ApiServer(shared, api),
      ...(options.isBusy === true && { scheduling: { scheduler: this.scheduler, isUrgent: () => false } }),
      ...options,
    };
    this.listener = new GrpcListener(limits, undefined, new ListenerMemory(this.memory));
  }

  static async start(options: TestListenerOptions = {}): Promise<TestListener> {
    const made = new TestListener(options);
    made.port = await made.listener.listen('127.0.0.1', 0);
    const ProduceRecords: UnaryHandler<ProduceRecordsRequestOutput> = (call, respond) => {
      const request = takeRequest(call);
      const receipts = [{ partition: 0, offset: made.writes.length }];
      made.nowMs += TURN_MS;
      made.writes.push({
        call,
        request,
        value: String(request.records[0]?.value),
        confirm: () => respond(null, { receipts }),
        fail: (error) => respond(errorStatus(error)),
      });
      made.onWrite(made.writes.at(-1)!);
    };
    const ReadRecords = (call: UnaryServerCall & NodeJS.EventEmitter): void => {
      made.reads.push({
        call,
        send: (message, written = () => undefined) => directCallOf(call).sendMessage(message, written),
        fail: (error) => call.emit('error', errorStatus(error)),
      });
      made.onRead(made.reads.at(-1)!);
    };
    made.listener.serve([[serverRecordService(), { ProduceRecords, ReadRecords }]]);
    return made;
  }

  get usedBytes(): number {
    return this.memory.total.heap.usedBytes + this.memory.total.buffers.usedBytes;
  }

  client(options: HttpClientOptions = {}): HttpClient {
    const client = new HttpClient(`127.0.0.1:${this.port}`, options);
    this.#closers.push(() => client.close());
    return client;
  }

  /** Opens a connection, and sends `text` on it. */
  async raw(text: string): Promise<RawConnection> {
    const socket = connect(this.port, '127.0.0.1').setNoDelay();
    this.#closers.push(() => socket.destroy());
    await once(socket, 'connect');
    socket.write(text, 'latin1');
    return new RawConnection(socket);
  }

  /** Fails if the API has reported a bug, or keeps memory after its clients have gone. */
  async stop(): Promise<void> {
    for (const close of this.#closers) close();
    await this.listener.close(0);
    await until(() => this.usedBytes === 0);
    if (this.bugs.length > 0) throw this.bugs[0];
  }
}

export class RawConnection {
  readonly socket: Socket;
  readonly closed: Promise<unknown>;
  text = '';

  constructor(socket: Socket) {
    this.socket = socket.on('data', (chunk) => (this.text += String(chunk))).on('error', () => undefined);
    this.closed = new Promise((resolve) => socket.once('close', resolve));
  }

  get statuses(): number[] {
    return [...this.text.matchAll(/HTTP\/1\.1 (\d{3}) /g)].map(([, status]) => Number(status));
  }
}

/** Returns the start of a write, up to its body. */
export const postHead = (...headers: readonly string[]): string =>
  `POST ${RECORDS} HTTP/1.1\r\n${['host: 127.0.0.1', ...headers].join('\r\n')}\r\n\r\n`;
export const post = (value: string): string => `${postHead(`content-length: ${value.length}`)}${value}`;
