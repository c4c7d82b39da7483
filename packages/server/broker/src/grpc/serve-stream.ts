// Runs the handler of a stream, whatever its transport: counts the stream, and ends it when the node shuts
// down.

import {
  flowOf,
  shuttingDownError,
  type MessageStream,
  type OnDenied,
  type StreamDefinition,
} from '@tidemark/api';
import type { ProcessContext } from './grpc-context.ts';

/** Returns the function that the transport must call when the stream has ended. Further calls do nothing. */
export function serveStream<Context extends ProcessContext, Received, Sent>(
  context: Context,
  definition: StreamDefinition<Context, Received, Sent>,
  stream: MessageStream<Received, Sent>,
  onDenied: OnDenied | undefined,
): () => void {
  const { memory } = stream;
  if (!memory.demand(definition.cost, 0)) {
    stream.fail(memory.shortageError(definition.cost));
    return () => memory.close();
  }
  // The transport may close the account first, but the charges of the handler last until it is closed, too.
  memory.hold();
  const handler = definition.open(context, stream, onDenied);
  const metrics = context.metrics.rpc(definition.name);
  const endings = findEndings(context.closing);
  // On shutdown, the client retries or uses another broker.
  const end = (): void => {
    void (handler.drain?.() ?? Promise.resolve()).then(() => {
      if (!stream.isClosed) stream.fail(shuttingDownError());
    });
  };
  metrics.streams += 1;
  endings.add(end);
  if (context.closing.aborted && !stream.isClosed) end();
  const close = (): void => {
    handler.close?.();
    memory.close();
    memory.unhold();
  };
  return () => {
    if (!endings.delete(end)) return;
    metrics.streams -= 1;
    // Thousands of streams end together when their connection breaks or their clients fall silent.
    const flow = flowOf(stream.caller);
    if (context.scheduler.mayStart(flow, 'urgent')) close();
    else context.scheduler.enqueue(flow, 'urgent', close);
  };
}

const streamEnds = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Returns the callbacks that end the open streams when the node closes. They share one abort listener,
 * because an event target scans all its listeners on every add and remove, which is slow with 10,000 streams.
 */
function findEndings(closing: AbortSignal): Set<() => void> {
  const known = streamEnds.get(closing);
  if (known !== undefined) return known;
  const ends = new Set<() => void>();
  streamEnds.set(closing, ends);
  closing.addEventListener('abort', () => {
    for (const end of [...ends]) end();
  });
  return ends;
}
