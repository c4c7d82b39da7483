// Sizes the flow control windows of incoming connections. A sender needs a window of one round trip's data, but a
// paused call must keep a whole window in memory. So only busy connections get large ones, from a shared budget.
// This keeps cooperating senders below the limit of `ReceiveMemory`, which ends the calls of the others.

/** The window with which HTTP/2 begins (RFC 9113, section 6.9.2). */
export const MIN_WINDOW_BYTES = 65_535;
const MAX_WINDOW_BYTES = 64 * MIN_WINDOW_BYTES;
/**
 * A window doubles if it was used up within this time. On a slow link, a larger one would only make the sender's
 * pings and heartbeats wait behind more data.
 */
const BUSY_MS = 1_000;
/** A connection that has not been busy for this time gives up its window when another one needs it. */
const IDLE_MS = 3_000;

/** The window that each call of one connection has. */
export interface ReceiveWindow {
  /** A call has read these bytes. `nowMs` is monotonic. */
  read(bytes: number, nowMs: number): void;
  /** The memory of the data that waits in paused calls has changed by `bytes`. */
  addUnread(bytes: number): void;
  close(): void;
}

interface WindowState {
  readonly announce: (sizeBytes: number) => void;
  sizeBytes: number;
  unreadBytes: number;
  /** What the calls have read since `sinceMs`. */
  readBytes: number;
  sinceMs: number;
  busyAtMs: number;
  isClosed: boolean;
}

export class ReceiveWindows {
  readonly #budgetBytes: number;
  readonly #enlarged = new Set<WindowState>();
  /** The sum of what the windows have above the minimum. */
  #grantedBytes = 0;
  #unreadBytes = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  /** `announce` tells the sender a new size. */
  open(announce: (sizeBytes: number) => void): ReceiveWindow {
    const window: WindowState = {
      announce,
      sizeBytes: MIN_WINDOW_BYTES,
      unreadBytes: 0,
      readBytes: 0,
      sinceMs: -Infinity,
      busyAtMs: -Infinity,
      isClosed: false,
    };
    return {
      read: (bytes, nowMs) => this.#read(window, bytes, nowMs),
      addUnread: (bytes) => {
        window.unreadBytes += bytes;
        this.#unreadBytes += bytes;
        // The budget covers one window for each connection, but several of its calls are filling theirs.
        if (bytes > 0 && window.unreadBytes > 1.5 * window.sizeBytes) this.#resize(window, MIN_WINDOW_BYTES);
      },
      close: () => {
        window.isClosed = true;
        this.#resize(window, MIN_WINDOW_BYTES);
      },
    };
  }

  #read(window: WindowState, bytes: number, nowMs: number): void {
    if (nowMs - window.sinceMs > BUSY_MS) {
      window.sinceMs = nowMs;
      window.readBytes = 0;
    }
    window.readBytes += bytes;
    if (window.readBytes < window.sizeBytes) return;
    window.sinceMs = -Infinity;
    window.busyAtMs = nowMs;
    // If much data waits, then the node is the bottleneck, and not the link.
    const isBehind = window.unreadBytes > window.sizeBytes / 2 || this.#unreadBytes > this.#budgetBytes / 2;
    if (isBehind || window.isClosed || window.sizeBytes === MAX_WINDOW_BYTES) return;
    if (this.#makeRoom(window.sizeBytes, nowMs)) this.#resize(window, 2 * window.sizeBytes);
  }

  /** Returns whether a window of this size can double, if necessary at the cost of idle or much larger ones. */
  #makeRoom(sizeBytes: number, nowMs: number): boolean {
    const hasRoom = (): boolean => this.#grantedBytes + sizeBytes <= this.#budgetBytes;
    for (const other of this.#enlarged) {
      if (hasRoom()) break;
      if (nowMs - other.busyAtMs > IDLE_MS) this.#resize(other, MIN_WINDOW_BYTES);
      else if (other.sizeBytes > 2 * sizeBytes) this.#resize(other, other.sizeBytes / 2);
    }
    return hasRoom();
  }

  #resize(window: WindowState, sizeBytes: number): void {
    if (sizeBytes === window.sizeBytes) return;
    this.#grantedBytes += sizeBytes - window.sizeBytes;
    window.sizeBytes = sizeBytes;
    if (sizeBytes > MIN_WINDOW_BYTES) this.#enlarged.add(window);
    else this.#enlarged.delete(window);
    if (!window.isClosed) window.announce(sizeBytes);
  }
}
