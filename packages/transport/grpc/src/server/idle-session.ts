// Closes a connection that has had no calls for some time. grpc-js cannot do that, because it does not see
// unary calls.

import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import { MAX_TIMER_MS } from '@tidemark/core';

/** Returns the function to call for the stream of each call that starts. */
export function closeWhenIdle(
  session: ServerHttp2Session,
  maxIdleMs: number,
): (stream: ServerHttp2Stream) => void {
  if (maxIdleMs >= MAX_TIMER_MS) return () => undefined;
  let callCount = 0;
  const timer = setTimeout(() => {
    if (callCount === 0) session.close();
  }, maxIdleMs).unref();
  session.once('close', () => clearTimeout(timer));
  const onClose = (): void => {
    if (--callCount === 0) timer.refresh();
  };
  return (stream) => {
    callCount += 1;
    stream.on('close', onClose);
  };
}
