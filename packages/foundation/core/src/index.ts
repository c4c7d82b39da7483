export * from './acl-enums.ts';
export * from './big-endian.ts';
export * from './coordinator/deadline-queue.ts';
export * from './internal-topics.ts';
export * from './coordinator/shard.ts';
export * from './coordinator/timeline-map.ts';
export * from './coordinator/write-errors.ts';
export * from './stored-state.ts';
export * from './buffer-pool.ts';
export * from './errors.ts';
export { uuidCache } from './uuid-cache.ts';
export * from './group-by.ts';
export * from './header-names.ts';
export * from './hosts.ts';
export * from './ids.ts';
export * from './invariant.ts';
export * from './metadata-version.ts';
export * from './isolation-level.ts';
export * from './join-bytes.ts';
export * from './link-window.ts';
export * from './namespace-names.ts';
export * from './offset-set.ts';
export * from './produce-entries.ts';
export * from './queue-names.ts';
export * from './quota-deadline.ts';
export * from './recent-map.ts';
export * from './shared-capacity.ts';
export * from './slow-link.ts';
export * from './suggested-commands.ts';
export * from './ports/cipher.ts';
export * from './ports/clock.ts';
export * from './ports/deadline-timer.ts';
export * from './ports/disk.ts';
export * from './ports/key-value.ts';
export * from './ports/network.ts';
export * from './ports/object-store.ts';
export * from './ports/prng.ts';
export * from './scram.ts';
export * from './trace-parent.ts';
export * from './job-prefetch.ts';
export * from './utf8.ts';
export { VERSION } from './version.ts';
export {
  formatStreamMember,
  isLaterStream,
  MAX_WORKER_DELIVERIES,
  parseStreamMember,
  type StreamMember,
} from './stream-member.ts';
