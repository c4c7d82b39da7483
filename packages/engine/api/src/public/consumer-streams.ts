// Finds the consumers that this broker serves, so that they learn of transactions that acknowledge their records.

/** The group has stored `offset` as the next one to read. */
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

  /** A stream that misses this call finds the positions itself, about a second later. */
  onCommitted(groupId: string, memberId: string, positions: readonly StoredPosition[]): void {
    const stream = this.#byMemberId.get(memberId);
    if (stream?.groupId === groupId) stream.onCommitted(positions);
  }
}
