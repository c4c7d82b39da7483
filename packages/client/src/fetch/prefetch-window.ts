// Limits how many bytes a broker may push ahead of the application, across successive connections. The sum of
// prefetched bytes and granted credit never exceeds the window by more than one batch.
import type { FetchConnection } from './fetch-connection.ts';

export class PrefetchWindow {
  #heldBytes = 0;
  #connection: FetchConnection | undefined;

  /** Initial credit for a new connection. Negative if a batch was larger than the remaining credit. */
  freeBytes(windowBytes: number): number {
    return windowBytes - this.#heldBytes;
  }

  /** Sets the current connection, which has received `freeBytes` as credit. */
  connected(connection: FetchConnection): void {
    this.#connection = connection;
  }

  arrived(bytes: number): void {
    this.#heldBytes += bytes;
  }

  /**
   * The application has taken the bytes, or they were discarded. Returns the credit to the current
   * connection.
   */
  left(bytes: number): void {
    this.#heldBytes -= bytes;
    this.#connection?.grantCredit(bytes);
  }
}
