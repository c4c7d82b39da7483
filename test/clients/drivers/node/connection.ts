// The client, with the login, route, middleware and tracing that the settings ask for.
import { Socket } from 'node:net';
import { SpanKind } from '@opentelemetry/api';
import * as library from '@tidemark/client';
import { encode, type Message, type Settings } from '../../driver-protocol.ts';

export const settings = JSON.parse(process.argv[2]!) as Settings;

export function emit(message: Message): void {
  process.stdout.write(`${encode(message)}\n`);
}

function redirect([advertised, proxy]: NonNullable<Settings['route']>): void {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its socket below
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
    const [options] = args.flat() as [{ port: number | string }];
    if (Number(options.port) === advertised) options.port = proxy;
    return Reflect.apply(connect, this, args) as Socket;
  };
}

function noting(name: string): library.Middleware {
  async function noted<T>(action: string, target: string, next: () => Promise<T>): Promise<T> {
    emit({ note: `${name}: ${action} ${target}` });
    const result = await next().catch((error: unknown) => {
      emit({ note: `${name}: ${action} failed` });
      throw error;
    });
    emit({ note: `${name}: ${action} succeeded` });
    return result;
  }
  return {
    send({ topic, headers }, next) {
      headers['trail'] = String(headers['trail'] ?? '') + name;
      return noted('send', topic, next);
    },
    handle: ({ record }, next) => noted('handle', record.topic, next),
  };
}

async function tracing(): Promise<library.Middleware> {
  const { context } = await import('@opentelemetry/api');
  const { AsyncLocalStorageContextManager } = await import('@opentelemetry/context-async-hooks');
  const { BasicTracerProvider, NoopSpanProcessor } = await import('@opentelemetry/sdk-trace-base');
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  const reporter = new NoopSpanProcessor();
  reporter.onEnd = (span) => {
    const { traceId, spanId } = span.spanContext();
    const kind = SpanKind[span.kind].toLowerCase() as 'producer' | 'consumer';
    emit({ span: { kind, traceId, spanId, parentId: span.parentSpanContext?.spanId ?? '' } });
  };
  return library.tracing({ tracerProvider: new BasicTracerProvider({ spanProcessors: [reporter] }) });
}

function login({ caFile, user, password, token, tokenFailures = 0 }: Settings): library.ConnectOptions {
  if (caFile === undefined) return {};
  const tls = { 'security.protocol': 'SASL_SSL', 'ssl.truststore.location': caFile } as const;
  if (token === undefined)
    return {
      config: { ...tls, 'sasl.mechanism': 'SCRAM-SHA-256', 'sasl.username': user, 'sasl.password': password },
    };
  let calls = 0;
  return {
    config: { ...tls, 'sasl.mechanism': 'OAUTHBEARER' },
    tokenProvider: () =>
      calls++ < tokenFailures ? Promise.reject(new Error('the identity provider is down')) : token,
  };
}

if (settings.route !== undefined) redirect(settings.route);
const middleware = [
  ...(settings.middleware ?? []).map(noting),
  ...(settings.traces ? [await tracing()] : []),
];

export const tidemark = library.connect(settings.brokers, {
  ...login(settings),
  sendTimeout: settings.sendTimeoutMs,
  middleware,
});
