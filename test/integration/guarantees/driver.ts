// All kinds of client behind one interface, for guarantees.test.ts. Each uses only its own API.
import type { QueueUser } from '../queues/queue-users.ts';

type Acks = 'all' | 'leader';

/** Registers what to close after the test. */
export type Defer = (close: () => unknown) => void;

export interface Driver {
  /** Returns the function that sends a value, with retries. It can be called again before it has resolved. */
  openWriter(topic: string): Promise<(value: string) => Promise<unknown>>;
  /** Rejects with the cause if the record is not accepted soon. */
  tryWrite(topic: string, value: string, acks: Acks): Promise<unknown>;
  /**
   * Appends the committed values of the topic to `seen`, from the start and through failures, until the test
   * ends.
   */
  follow(topic: string, seen: string[]): Promise<void> | void;
  /**
   * Joins the group with the name of `input`, and takes its next record. One transaction copies that to all
   * `outputs` and acknowledges it. The member then leaves. It rejects if the transaction has failed.
   */
  copyNext(input: string, outputs: readonly string[]): Promise<void>;
  /** It is connected to the first broker. */
  readonly jobs: Pick<QueueUser, 'add' | 'work'>;
}
