// A member of a group that runs in this process for a client.

import type { Caller } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { ConsumeAcknowledgeOutput } from '@tidemark/messages';
import type { FlowControlCredit } from './flow-control-credit.ts';
import type { GroupJoin } from './group-join.ts';
import type { Outbox } from './outbox.ts';
import type { CallerConnection } from './caller-connection.ts';

export interface GroupMember {
  /** Throws INVALID_REQUEST if the request is invalid. */
  acknowledge(request: ConsumeAcknowledgeOutput): void;
  /**
   * Stores all acknowledgements and leaves the group. Others then get the remaining records. `isRegular` is false if the connection to the
   * client has failed. Never rejects.
   */
  leave(isRegular: boolean): Promise<void>;
}

export interface MemberOptions {
  readonly join: GroupJoin;
  readonly connection: CallerConnection['connection'];
  readonly caller: Caller;
  /** How much data each broker may send ahead, in bytes. */
  readonly fetchBytes: number;
  readonly credit: FlowControlCredit;
  readonly outbox: Outbox;
  /** The member cannot go on, for example without permission. The error is undefined if the client has it already. */
  readonly onEnd: (error?: TidemarkError) => void;
  /** Receives bugs. */
  readonly onFatal: (thrown: unknown) => void;
}

/** Timeout for leaving a group, in ms. The group's own timeouts apply if it is exceeded. */
export const LEAVE_TIMEOUT_MS = 5_000;

/** The client has acknowledged records that it no longer has. */
export function recordsNotHeldError(ids: readonly number[]): TidemarkError {
  const [first] = ids;
  const others = ids.length === 1 ? '' : ` and ${ids.length - 1} others`;
  const text = `this stream has no unacknowledged record ${first}${others}: it was acknowledged before, or another member gets it`;
  return new TidemarkError('INVALID_RECORD_STATE', text);
}

/**
 * Passes on what `read` returns until `signal` is aborted or there is no more. Errors go to the client, and reading continues, because most
 * of them concern a single topic. An error that comes again at once concerns the whole member.
 */
export async function deliverRecords<T>(
  { credit, outbox, onEnd, onFatal }: MemberOptions,
  signal: AbortSignal,
  read: () => Promise<T | undefined>,
  onRecord: (record: T) => void,
): Promise<void> {
  let last: string | undefined;
  for (;;) {
    await credit.available();
    if (signal.aborted) return;
    try {
      const record = await read();
      if (record === undefined) return;
      onRecord(record);
      last = undefined;
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) {
        onFatal(thrown);
        return;
      }
      if (thrown.message === last) {
        onEnd();
        return;
      }
      // oxlint-disable-next-line no-useless-assignment -- the next iteration reads it
      last = thrown.message;
      outbox.error(thrown);
    }
  }
}
