// Announces the sizes that `ReceiveWindows` chooses to the client of an HTTP/2 session.

import type { Http2Session } from 'node:http2';
import { MIN_WINDOW_BYTES, type ReceiveWindow, type ReceiveWindows } from '@tidemark/net';

export function openSessionWindow(windows: ReceiveWindows, session: Http2Session): ReceiveWindow {
  let wantedBytes = MIN_WINDOW_BYTES;
  let streamBytes = MIN_WINDOW_BYTES;
  let connectionBytes = MIN_WINDOW_BYTES;
  const announce = (): void => {
    // Node destroys a session that has too many unacknowledged SETTINGS.
    if (session.destroyed || session.pendingSettingsAck || wantedBytes === streamBytes) return;
    streamBytes = wantedBytes;
    // The connection-level window only ever grows. Node replenishes it even for the data of paused streams,
    // so shrinking it would not limit memory.
    if (streamBytes > connectionBytes) session.setLocalWindowSize((connectionBytes = streamBytes));
    session.settings({ initialWindowSize: streamBytes });
  };
  const window = windows.open((sizeBytes) => {
    wantedBytes = sizeBytes;
    announce();
  });
  session.on('localSettings', announce);
  session.once('close', () => window.close());
  return window;
}
