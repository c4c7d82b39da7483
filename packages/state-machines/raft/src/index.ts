export * from './entry.ts';
export { type ReplicaStatus, type SnapshotChunk } from './leadership.ts';
export * from './message.ts';
export * from './message-codec.ts';
export * from './observer.ts';
export * from './options.ts';
export { Raft, type AcceptedProposal as RaftProposed, type RaftStatus } from './raft.ts';
export { type RaftLogState, type TermStart } from './raft-log.ts';
export {
  type EntryRead,
  type HardState,
  type InstallSnapshot,
  type Ready,
  type SnapshotRead,
} from './ready.ts';
export * from './replica.ts';
export { type VoterChange, type VoterUpdate } from './voter-change.ts';
export { decodeVoters, encodeVoters, endpointCodec, replicaCodec, votersCodec } from './voters-codec.ts';
