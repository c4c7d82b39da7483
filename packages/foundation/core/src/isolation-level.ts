/**
 * `isolation.level`: whether a reader gets only records of committed transactions, and nothing behind the
 * first open one (KIP-98). Records outside of transactions count as committed.
 */
export type IsolationLevel = 'read_uncommitted' | 'read_committed';
