// Sizes the HTTP/2 flow control windows of incoming connections. For full throughput, a sender needs a window
// that covers one round trip's data, but a paused call may have to buffer a whole window. So only busy
// connections get large windows, from a shared budget. This keeps well-behaved senders far from the
// limit of the node's memory, at which their calls would be ended.

/** The window with which HTTP/2 begins (RFC 9113, section 6.9.2). */
export const MIN_WINDOW_BYTES = 65_535;
const MAX_WINDOW_BYTES = 64 * MIN_WINDOW_BYTES;
/**
 * A window doubles if it was used up within this time. On a slow link, a larger one would only make the
 * sender's pings and heartbeats wait behind more data.
 */
const BUSY_MS = 1_000;
/** A connection that has not been busy for this time gives up its window when another one needs it. */
const IDLE_MS = 3_000;

/** The flow control window of one connection. Every call on the connection gets a window of this size. */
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
  /** Number of bytes that the connection's calls have read since `sinceMs`. */
  readBytes: number;
  sinceMs: number;
  busyAtMs: number;
  isClosed: boolean;
}

export class ReceiveWindows {
  readonly #budgetBytes: number;
  readonly #enlarged = new Set<WindowState>();
  /** The used part of the budget: the sum of the amounts by which the windows exceed `MIN_WINDOW_BYTES`. */
  #grantedBytes = 0;
  #unreadBytes = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  /** True if much received data waits in paused calls. */
  get isBehind(): boolean {
    return this.#unreadBytes > this.#budgetBytes / 2;
  }

  /** Creates the window for a new connection. `announce` is called to tell the sender about each new size. */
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
        // The budget accounts for one window per connection. Much more unread data means that several paused
        // calls are each filling a window, so the window shrinks to the minimum.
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
    // If much received data is still unread, the bottleneck is this node and not the link, so a larger window
    // would not help.
    const isBehind = window.unreadBytes > window.sizeBytes / 2 || this.isBehind;
    if (isBehind || window.isClosed || window.sizeBytes === MAX_WINDOW_BYTES) return;
    if (this.#makeRoom(window.sizeBytes, nowMs)) this.#resize(window, 2 * window.sizeBytes);
  }

  /**
   * Tries to free enough budget for a window of `sizeBytes` to double, by shrinking windows that are idle or
   * more than twice as large. Returns whether there is enough.
   */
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
