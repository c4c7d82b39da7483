// A registry of the consumer streams that this broker serves. It is used to notify a stream when a
// transaction has acknowledged the stream's records.

/** A group's committed position in one partition. `offset` is the next offset to read. */
export interface StoredPosition {
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
}

interface ConsumerStream {
  readonly groupId: string;
  onCommitted(positions: readonly StoredPosition[]): void;
}

export class ConsumerStreams {
  readonly #byMemberId = new Map<string, ConsumerStream>();

  /** Returns the function that removes the stream. */
  add(memberId: string, stream: ConsumerStream): () => void {
    this.#byMemberId.set(memberId, stream);
    return () => void this.#byMemberId.delete(memberId);
  }

  /**
   * Notifies the member's stream of newly committed offsets. A lost notification is harmless, because the
   * stream looks up the offsets itself about a second later.
   */
  onCommitted(groupId: string, memberId: string, positions: readonly StoredPosition[]): void {
    const stream = this.#byMemberId.get(memberId);
    if (stream?.groupId === groupId) stream.onCommitted(positions);
  }
}
