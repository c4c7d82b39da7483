// Requests between nodes to the quorum leader: their kinds, encodings and handlers. An error of the quorum
// fails the request itself, so that the caller knows how to proceed. An error of a command is returned as its
// response.

import { FieldReader, FieldWriter, integer, MalformedRecord, text } from '@tidemark/codec';
import {
  decodeCommand,
  encodeCommand,
  encodeResponse,
  type ControllerCommand,
  type ResponseTo,
} from '@tidemark/controller';
import {
  MAX_INT32,
  type Clock,
  failure,
  type Failure,
  isFailure,
  type NodeId,
  type Offset,
  type Term,
  TidemarkError,
} from '@tidemark/core';
import type { VoterChange, VoterUpdate } from '@tidemark/raft';
import type { PeerRequests } from './peer-requests.ts';
import { decodeVoter, decodeVoterChange } from './voter-change-codec.ts';

/** The wire codes of all kinds of requests between nodes. Never reuse a number for another kind. */
export const requestKinds = {
  command: 1,
  readIndex: 2,
  changeVoters: 3,
  transfer: 4,
  forwarded: 5,
  transactionMarkers: 6,
  transactionJoins: 7,
  transactionReleases: 8,
  shareStateWrites: 9,
  shareStateReads: 10,
  shareMembers: 11,
  shareStarts: 13,
  schedules: 14,
  internalWrites: 15,
  shareActivations: 24,
  jobIds: 28,
  supportedLevel: 30,
  brokerSettings: 31,
  diskHang: 37,
  verifyReplica: 38,
  updateVoter: 40,
  retentionFloors: 50,
  logRanges: 51,
  boundStarts: 52,
  thinnedOffsets: 57,
  backlogReports: 62,
  queueWaits: 137,
  shareSubscriptions: 63,
  queueGroupRemovals: 64,
  queueGroupChecks: 61,
  deadLetterOrigins: 65,
  brokerBarrier: 70,
  sharePermits: 71,
  sharePermitReports: 72,
  shareSlots: 90,
  stateUsage: 73,
  namespaceContents: 74,
  consumerLag: 75,
  tieringProblems: 77,
  backupFreezes: 78,
  backupCuts: 79,
  backupStates: 80,
  backupUploads: 81,
  restoredStates: 82,
  backupCopies: 86,
  restoredLogs: 87,
  healthReport: 88,
  healthPing: 89,
  retiredLogs: 150,
  recordChecks: 151,
  lostJournals: 152,
  jobEvents: 95,
  jobEventCheckpoints: 96,
  flowChildren: 97,
  flowParents: 113,
  flowResends: 98,
  cancellationAnnouncements: 110,
  cancellationOutcomes: 111,
  discardChecks: 112,
  cancellationChecks: 117,
} as const;

const offsetCodec = integer<Offset>(Number.MAX_SAFE_INTEGER);
const nodeCodec = integer<number>(MAX_INT32, -1);
const termCodec = integer<Term>(MAX_INT32);

/**
 * Encodes a command that only the leader of `term` may execute. A delayed command must not be executed by a
 * later leader, after newer decisions.
 */
export function encodeCommandRequest(term: Term, command: ControllerCommand): Uint8Array {
  const writer = new FieldWriter();
  termCodec.write(writer, term);
  writer.bytes(encodeCommand(command));
  return writer.finish();
}

function decodeCommandRequest(body: Uint8Array): {
  readonly term: Term;
  readonly command: ControllerCommand;
} {
  const { term, rest } = decodeOrReject('command', () => {
    const reader = new FieldReader(body);
    return { term: termCodec.read(reader), rest: reader.bytes(reader.left) };
  });
  const decoded = decodeCommand(rest);
  if (!decoded.ok) throw TidemarkError.from(decoded);
  return { term, command: decoded.command };
}

function encodeOffset(offset: Offset): Uint8Array {
  const writer = new FieldWriter();
  offsetCodec.write(writer, offset);
  return writer.finish();
}

/** Throws MalformedRecord. */
export const decodeOffset = (bytes: Uint8Array): Offset => offsetCodec.read(new FieldReader(bytes));

/** Encodes a leadership transfer request. undefined selects the most up-to-date voter. */
export function encodeLeadershipTransfer(to: NodeId | undefined): Uint8Array {
  const writer = new FieldWriter();
  nodeCodec.write(writer, to ?? -1);
  return writer.finish();
}

function decodeTransfer(body: Uint8Array): NodeId | undefined {
  const to = decodeOrReject('transfer', () => nodeCodec.read(new FieldReader(body)));
  return to < 0 ? undefined : (to as NodeId);
}

/**
 * Responds to a client request that another node has forwarded. Request and response are opaque here: they
 * use the encoding of the client's protocol. Throws TidemarkError, with NOT_CONTROLLER if another node must
 * respond.
 */
export type ForwardedHandler = (method: string, request: Uint8Array) => Promise<Uint8Array>;

export function encodeForwardedRequest(method: string, request: Uint8Array): Uint8Array {
  const writer = new FieldWriter();
  text.write(writer, method);
  writer.bytes(request);
  return writer.finish();
}

export function serveForwardedRequests(requests: PeerRequests, respond: ForwardedHandler): void {
  requests.serve(requestKinds.forwarded, (_from, body) => {
    const { method, request } = decodeOrReject('forwarded', () => {
      const reader = new FieldReader(body);
      return { method: text.read(reader), request: reader.bytes(reader.left) };
    });
    return respond(method, request);
  });
}

/** Rejects a request with an unreadable body. That is an error of the sender, not a bug in this process. */
export function decodeOrReject<T>(what: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    throw TidemarkError.from(failure('CORRUPT_MESSAGE', `A ${what} request ${error.message}.`));
  }
}

type Done = { readonly ok: true } | Failure;

/** Operations of this node as the leader. Each fails with NOT_CONTROLLER while it does not lead. */
export interface LeaderOperations {
  /** Term in which this node is the active controller; undefined while it is not. */
  readonly term: Term | undefined;
  submit<C extends ControllerCommand>(command: C): Promise<ResponseTo<C> | Failure>;
  readIndex(): Promise<{ readonly ok: true; readonly offset: Offset } | Failure>;
  changeVoters(change: VoterChange | VoterUpdate, timeoutMs: number): Promise<Done>;
  transfer(to: NodeId | undefined, timeoutMs: number): Promise<Done>;
}

/** Registers the handler for commands of other nodes. */
export function serveCommands(requests: PeerRequests, leader: LeaderOperations): void {
  requests.serve(requestKinds.command, async (_from, body) => {
    const { term, command } = decodeCommandRequest(body);
    if (leader.term !== term) {
      throw new TidemarkError(
        'NOT_CONTROLLER',
        'This node is not the active controller that the command was sent to.',
      );
    }
    const response = await leader.submit(command);
    // Errors of the quorum (not the controller, throttled, outcome unknown) fail the request itself.
    if (isFailure(response) && isOfTheQuorum(response)) throw TidemarkError.from(response);
    return encodeResponse(command.type, response);
  });
}

/** Registers the handlers for all requests of other nodes to the leader, including commands. */
export function serveLeaderRequests(requests: PeerRequests, clock: Clock, leader: LeaderOperations): void {
  serveCommands(requests, leader);
  requests.serve(requestKinds.readIndex, async () => {
    const { offset } = orThrow(await leader.readIndex());
    return encodeOffset(offset);
  });
  requests.serve(requestKinds.changeVoters, async (_from, body, { deadlineMs }) => {
    const decoded = decodeVoterChange(body);
    if (!decoded.ok) throw TidemarkError.from(decoded);
    orThrow(await leader.changeVoters(decoded.change, deadlineMs - clock.monotonicMs()));
    return new Uint8Array(0);
  });
  requests.serve(requestKinds.updateVoter, async (from, body, { deadlineMs }) => {
    const voter = decodeOrReject('voter update', () => decodeVoter(body));
    if (voter.nodeId !== from) {
      throw new TidemarkError('INVALID_REQUEST', `Node ${from} cannot update voter ${voter.nodeId}.`);
    }
    orThrow(await leader.changeVoters({ type: 'update', voter }, deadlineMs - clock.monotonicMs()));
    return new Uint8Array(0);
  });
  requests.serve(requestKinds.transfer, async (_from, body, { deadlineMs }) => {
    const to = decodeTransfer(body);
    orThrow(await leader.transfer(to, deadlineMs - clock.monotonicMs()));
    return new Uint8Array(0);
  });
}

const isOfTheQuorum = ({ error }: Failure): boolean =>
  error === 'NOT_CONTROLLER' || error === 'THROTTLING_QUOTA_EXCEEDED' || error === 'REQUEST_TIMED_OUT';

function orThrow<R extends object>(response: R | Failure): R {
  if (isFailure(response)) throw TidemarkError.from(response);
  return response;
}
