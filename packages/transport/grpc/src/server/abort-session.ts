// Ends the HTTP/2 connection of a client that takes too many resources.

import { constants, type Http2Session } from 'node:http2';

const ABORTED = Symbol('aborted');

/**
 * Refuses further calls at once, and closes the connection when Node has handled the data that it has read.
 */
export function abortSession(session: Http2Session): void {
  if (session.destroyed || ABORTED in session) return;
  Object.assign(session, { [ABORTED]: true });
  session.settings({ maxConcurrentStreams: 0 });
  setImmediate(() => session.destroy(undefined, constants.NGHTTP2_ENHANCE_YOUR_CALM));
}
