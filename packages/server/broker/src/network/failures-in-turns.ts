// Reports the failures of a connection to another node in turns. When that node stops, the calls of thousands
// of clients in this process fail at once, and each of them then looks for new leaders and coordinators.

import type { Flow, WorkScheduler } from '@tidemark/async';
import type { CallStream, Connection } from '@tidemark/client/internal';
import type { CallDefinition } from '@tidemark/grpc';

export function withFailuresInTurns(
  connection: Connection,
  scheduler: WorkScheduler,
  flow: Flow,
): Connection {
  return {
    address: connection.address,
    unary: (method, request, options) =>
      connection.unary(method, request, options).catch(async (thrown: unknown) => {
        await scheduler.later(flow);
        throw thrown;
      }),
    stream<Request, Response>(method: CallDefinition<Request, Response>): CallStream<Request, Response> {
      const stream = connection.stream(method);
      return {
        // grpc-js also emits `end` after an error, so both wait, and keep their order.
        on: (event: string, listener: (value: never) => void) =>
          stream.on(event as 'error', (value) => {
            if (event === 'data') listener(value as never);
            else scheduler.enqueue(flow, 'begun', () => listener(value as never));
          }),
        write: (message, taken) => stream.write(message, taken),
        end: () => stream.end(),
        connectionBytes: () => stream.connectionBytes?.() ?? 0,
        cancel: () => stream.cancel(),
      };
    },
    close: () => connection.close(),
  };
}
