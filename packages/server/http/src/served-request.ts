// Takes one request through its steps: its plan, its body, the gate, its handlers and its response.
//
// Contract: no handler sees a request before its body is complete and the gate has admitted it. A request
// that is invalid passes the gate too, because its response takes time like any other.

import { MAX_TIMER_MS, TidemarkError, type ThrottledError } from '@tidemark/core';
import { chargeCall, type ArrivingCall, type CallTurns, type SharedServing } from '@tidemark/grpc';
import { errorReply, HttpError, invalidRequest, quoted, type RequestKind } from './errors.ts';
import { EventStream } from './event-stream.ts';
import { HandlerCalls } from './handler-calls.ts';
import type { OriginPolicy } from './origin-policy.ts';
import type { Endpoint, Plan } from './plan.ts';
import { Response } from './response.ts';
import { findEndpoint } from './routes/router.ts';
import type { Exchange, ExchangeListener } from './transport/exchange.ts';
import { RequestBody, type BodyLimit, type BodyListener } from './transport/request-body.ts';

export interface ServingContext extends SharedServing {
  readonly origins: OriginPolicy;
  readonly onBug: (cause: unknown) => void;
}

/** The time limit of a request without the header Connect-Timeout-Ms, unless it is a stream. */
const DEFAULT_TIMEOUT_MS = 30_000;
const NO_BODY: BodyLimit = { maxBytes: 0, advice: 'this request takes its options from the URL' };

function timeoutMsOf({ headers }: Exchange, kind: RequestKind, waitMs = 0): number {
  const text = headers['connect-timeout-ms'];
  if (text === undefined) return kind === 'events' ? Infinity : DEFAULT_TIMEOUT_MS + waitMs;
  if (typeof text === 'string' && /^\d{1,10}$/.test(text)) return Math.min(Number(text), MAX_TIMER_MS);
  throw invalidRequest(
    `Connect-Timeout-Ms is ${quoted(String(text))}; use milliseconds, with up to 10 digits`,
  );
}

export class ServedRequest implements ArrivingCall, BodyListener, ExchangeListener {
  readonly headers;
  readonly connection;
  readonly session;
  readonly responsePart;
  path = '';
  timeoutMs = DEFAULT_TIMEOUT_MS;
  readonly #context: ServingContext;
  readonly #exchange: Exchange;
  readonly #response: Response;
  readonly #events: EventStream;
  #kind: RequestKind = 'read';
  /** An invalid request has its error instead. */
  #plan: Plan | TidemarkError | undefined;
  #reader: RequestBody | undefined;
  #body: Buffer | undefined;
  #calls: HandlerCalls | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #onEnd: ((hasSucceeded: boolean) => void) | undefined;

  static serve(context: ServingContext, exchange: Exchange): void {
    new ServedRequest(context, exchange).#begin();
  }

  private constructor(context: ServingContext, exchange: Exchange) {
    this.headers = exchange.headers;
    this.connection = exchange.connection;
    this.session = exchange.session;
    this.responsePart = exchange.responsePart;
    this.#context = context;
    this.#exchange = exchange;
    this.#response = new Response(exchange);
    this.#events = new EventStream(this.#response, exchange.headers['last-event-id']);
  }

  get isClosed(): boolean {
    return this.#response.isClosed;
  }

  onBody(body: Buffer): void {
    this.#body = body;
    this.#enterGate();
  }

  refuse(error: ThrottledError): void {
    this.fail(this.#plan instanceof TidemarkError ? this.#plan : error);
  }

  start(turns: CallTurns, waitedMs: number, onEnd: ((hasSucceeded: boolean) => void) | undefined): void {
    this.#onEnd = onEnd;
    const plan = this.#plan!;
    if (plan instanceof TidemarkError) {
      this.fail(plan);
      return;
    }
    const leftMs = Math.ceil(this.timeoutMs - waitedMs);
    if (leftMs < Infinity) this.#deadline = setTimeout(() => this.#expire(), leftMs);
    const { connection, headers, memory } = this.#exchange;
    const abort = (): void => this.#exchange.abort();
    const request = { abort, connection, deadlineMs: Date.now() + leftMs, headers, memory, turns };
    connection.isHttp = true;
    this.#calls = new HandlerCalls(this.#context.methods, request);
    this.#run(plan, this.#calls).catch((thrown: unknown) => this.fail(this.#asError(thrown)));
  }

  /** Only the first error is sent. */
  fail(error: TidemarkError): void {
    this.#stop();
    if (this.isClosed || (this.#kind === 'events' && this.#events.fail(error))) return;
    this.#response.send(errorReply(error, this.#kind));
  }

  /** THROTTLING_QUOTA_EXCEEDED would say that nothing was done, so a request that has begun cannot get it. */
  onShortage(error: TidemarkError): void {
    this.fail(this.#calls?.hasBegun === true ? new TidemarkError('NETWORK_EXCEPTION', error.detail) : error);
  }

  onClose(): void {
    this.#stop();
    this.#onEnd?.(this.#response.hasSucceeded);
  }

  #begin(): void {
    const exchange = this.#exchange;
    exchange.listen(this);
    const endpoint = this.#unlessInvalid(() => this.#findEndpoint());
    const shortage = chargeCall(exchange.memory);
    if (shortage !== undefined) this.fail(shortage);
    else if (endpoint?.rpc !== undefined && this.#context.gate.tryRefuse(this)) exchange.discardBody();
    else {
      if (endpoint !== undefined) this.#unlessInvalid(() => (this.#plan = this.#makePlan(endpoint)));
      if (this.#reader === undefined) this.#enterGate();
      else this.#reader.read(exchange, this.#context.limits.beginTimeoutMs, this);
    }
  }

  /** If `step` throws, its error takes the place of the plan. */
  #unlessInvalid<Result>(step: () => Result): Result | undefined {
    try {
      return step();
    } catch (thrown) {
      this.#plan = this.#asError(thrown);
      return undefined;
    }
  }

  /** Learns as much as the gate needs to refuse the request. */
  #findEndpoint(): Endpoint {
    const exchange = this.#exchange;
    if (exchange.error !== undefined) throw exchange.error;
    this.#response.commonHeaders = this.#context.origins.check(exchange);
    const endpoint = findEndpoint(exchange);
    this.#kind = endpoint.kind;
    this.timeoutMs = timeoutMsOf(exchange, endpoint.kind);
    this.path = endpoint.rpc ?? '';
    return endpoint;
  }

  #makePlan(endpoint: Endpoint): Plan {
    const exchange = this.#exchange;
    const plan = endpoint.plan(exchange, this.#context.limits.maxRequestBytes);
    this.timeoutMs = timeoutMsOf(exchange, endpoint.kind, plan.waitMs);
    this.#reader = new RequestBody(exchange, plan.body ?? NO_BODY);
    this.path = plan.rpc;
    return plan;
  }

  #enterGate(): void {
    this.#exchange.whenNext(() => this.isClosed || this.#context.gate.accept(this));
  }

  async #run(plan: Plan, calls: HandlerCalls): Promise<void> {
    const decoded = this.#reader!.decode(this.#body!);
    const reply = await plan.run(calls, decoded instanceof Promise ? await decoded : decoded, this.#events);
    this.#stop();
    if (reply === undefined) return;
    try {
      this.#response.pay(reply);
    } catch (shortage) {
      this.onShortage(shortage as TidemarkError);
    }
    this.#response.send(reply);
  }

  #expire(): void {
    const text = `the request has not finished within ${this.timeoutMs} ms; allow more with the header Connect-Timeout-Ms`;
    this.fail(new HttpError(504, 'REQUEST_TIMED_OUT', text));
  }

  #stop(): void {
    clearTimeout(this.#deadline);
    this.#reader?.stop();
    this.#calls?.cancel();
    this.#body = undefined;
  }

  /** The adapter keeps no state beyond a request, so its own bug ends only that request. */
  #asError(thrown: unknown): TidemarkError {
    if (thrown instanceof TidemarkError) return thrown;
    this.#context.onBug(thrown);
    return new TidemarkError('UNKNOWN_SERVER_ERROR', 'internal error; see the log of this broker');
  }
}
