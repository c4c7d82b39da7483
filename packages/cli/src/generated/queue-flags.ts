// Generated from packages/foundation/config/src/group/queue-options.ts by "make generate"; do not edit.
export const queueFlags = [
  { usage: '--attempts <count>', help: 'how often a job runs before it is dead' },
  {
    usage: '--backoff <duration,...>',
    help: 'the first delay after a failure, which then doubles, or a list such as 10s,1m whose last delay repeats',
  },
  {
    usage: '--jitter <number>',
    help: 'the largest fraction by which a backoff is randomly shortened, such as 0.5',
  },
  { usage: '--rate-limit <count/duration>', help: 'how many attempts can start, such as 100/1s, or none' },
  { usage: '--max-active <count>', help: 'how many jobs can run at once over all workers, or none' },
  { usage: '--max-jobs <count>', help: 'the maximum number of waiting and retrying jobs, or none' },
  { usage: '--max-bytes <size>', help: 'the maximum size of their keys and values, such as 64MiB, or none' },
  {
    usage: '--overflow <policy>',
    help: 'whether a full queue rejects new jobs, or makes the oldest ones dead',
    choices: ['reject', 'dead-letter'],
  },
  {
    usage: '--deduplication-window <duration>',
    help: 'how long after a job was added its ID stays taken, even if it is finished',
  },
  {
    usage: '--keep-finished <duration>',
    help: 'how long the states, results and failures of jobs are kept, such as 1d',
  },
  {
    usage: '--keep-finished-bytes <size>',
    help: 'the maximum size of what is kept about them, such as 256MiB',
  },
] as const;
