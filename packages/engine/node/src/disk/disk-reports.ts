// A node whose disk is suspect or exhausted reports that to other nodes, which respond with the state of
// their own disks. Contract: nothing is sent while the disk works. Reports and responses are soft state that
// expires unless it is repeated. Neither side touches its disk.

import { FieldReader, FieldWriter, flag, integer, MalformedRecord, struct } from '@tidemark/codec';
import { MAX_INT32, type Clock, type NodeId, TidemarkError } from '@tidemark/core';
import { requestKinds, type PeerRequests } from '@tidemark/quorum';

export interface DiskState {
  /** The longest recent time in which the disk made no progress, in ms. */
  readonly stallMs: number;
  /** The node relinquishes its partitions and the controller role because of its disk. */
  readonly isWithdrawn: boolean;
  /** The broker wants to be fenced because its space is exhausted. */
  readonly isYielding: boolean;
  /** The node has no space even for commits, or for metadata. */
  readonly isExhausted: boolean;
}

export interface DiskReportsOptions {
  readonly clock: Clock;
  readonly requests: Pick<PeerRequests, 'call' | 'serve'>;
  /** How long a report or a response is valid, in ms. */
  readonly validMs: number;
  readonly ownState: () => DiskState;
  readonly onReport: (from: NodeId, state: DiskState) => void;
  readonly onResponse: () => void;
}

const MAX_STALL_MS = MAX_INT32;
const diskState = struct<DiskState>({
  stallMs: integer<number>(MAX_STALL_MS),
  isWithdrawn: flag,
  isYielding: flag,
  isExhausted: flag,
});

export class DiskReports {
  readonly #options: DiskReportsOptions;
  readonly #reports = new Map<NodeId, { readonly state: DiskState; readonly atMs: number }>();
  readonly #responses = new Map<NodeId, { readonly state: DiskState; readonly sentMs: number }>();

  constructor(options: DiskReportsOptions) {
    this.#options = options;
    options.requests.serve(requestKinds.diskHang, (from, body) => {
      const state = decode(body);
      if (state === undefined) {
        return Promise.reject(new TidemarkError('CORRUPT_MESSAGE', 'The report of a disk is unreadable.'));
      }
      this.#reports.set(from, { state, atMs: options.clock.monotonicMs() });
      options.onReport(from, state);
      return Promise.resolve(encode(options.ownState()));
    });
  }

  /** Returns the other nodes whose latest report has not expired and satisfies `matches`. */
  reporters(matches: (state: DiskState) => boolean): readonly NodeId[] {
    return [...this.#reports]
      .filter(([, { state, atMs }]) => this.#isValid(atMs) && matches(state))
      .map(([node]) => node);
  }

  /** The node's response to a recent report. Undefined if there is none. */
  stateOf(node: NodeId): DiskState | undefined {
    const response = this.#responses.get(node);
    return response !== undefined && this.#isValid(response.sentMs) ? response.state : undefined;
  }

  report(to: Iterable<NodeId>): void {
    const { clock, requests, validMs, ownState, onResponse } = this.#options;
    const sentMs = clock.monotonicMs();
    const body = encode(ownState());
    for (const node of to) {
      void requests.call(node, requestKinds.diskHang, body, validMs).then((response) => {
        const state = response.ok ? decode(response.body) : undefined;
        if (state === undefined) return;
        this.#responses.set(node, { state, sentMs });
        onResponse();
      });
    }
  }

  #isValid(sinceMs: number): boolean {
    return this.#options.clock.monotonicMs() - sinceMs < this.#options.validMs;
  }
}

function encode(state: DiskState): Uint8Array {
  const writer = new FieldWriter();
  diskState.write(writer, { ...state, stallMs: Math.min(Math.round(state.stallMs), MAX_STALL_MS) });
  return writer.finish();
}

/** Returns undefined if the bytes are malformed. Ignores fields that a later version may append. */
function decode(bytes: Uint8Array): DiskState | undefined {
  try {
    return diskState.read(new FieldReader(bytes));
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
