// Generated from packages/foundation/config/src/group/queue-options.ts by "make generate"; do not edit.
export const queueFields = [
  { option: 'attempts', label: 'Attempts', hint: 'How often a job runs before it is dead.' },
  {
    option: 'backoff',
    label: 'Backoff',
    hint: 'The first delay after a failure, which then doubles, or a list such as 10s,1m whose last delay repeats.',
  },
  {
    option: 'jitter',
    label: 'Jitter',
    hint: 'The largest fraction by which a backoff is randomly shortened, such as 0.5.',
  },
  { option: 'rateLimit', label: 'Rate limit', hint: 'How many attempts can start, such as 100/1s, or none.' },
  {
    option: 'maxActive',
    label: 'Maximum active jobs',
    hint: 'How many jobs can run at once over all workers, or none.',
  },
  {
    option: 'maxJobs',
    label: 'Maximum backlog in jobs',
    hint: 'The maximum number of waiting and retrying jobs, or none.',
  },
  {
    option: 'maxBytes',
    label: 'Maximum backlog in bytes',
    hint: 'The maximum size of their keys and values, such as 64MiB, or none.',
  },
  {
    option: 'overflow',
    label: 'When the backlog is full',
    hint: 'Whether a full queue rejects new jobs, or makes the oldest ones dead.',
    choices: [
      ['reject', 'Reject new jobs'],
      ['dead-letter', 'Make the oldest jobs dead'],
    ],
  },
  {
    option: 'deduplicationWindow',
    label: 'Deduplication window',
    hint: 'How long after a job was added its ID stays taken, even if it is finished.',
  },
  {
    option: 'keepFinished',
    label: 'Keep finished jobs for',
    hint: 'How long the states, results and failures of jobs are kept, such as 1d.',
  },
  {
    option: 'keepFinishedBytes',
    label: 'Keep finished jobs up to',
    hint: 'The maximum size of what is kept about them, such as 256MiB.',
  },
] as const;
