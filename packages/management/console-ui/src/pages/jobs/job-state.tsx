// The state of a job as a badge, and links to the page of a job.

import type { Output } from '../../api.ts';
import { Badge, type Tone } from '../../components/feedback.tsx';
import { href } from '../../router.ts';

export type JobDetails = NonNullable<Output<'job'>['job']>;

const TONES: Readonly<Record<string, Tone>> = {
  active: 'info',
  retrying: 'warning',
  dead: 'bad',
  completed: 'good',
} satisfies Partial<Record<JobDetails['state'], Tone>>;

export const JobState = ({ state }: { state: string }) => (
  <Badge tone={TONES[state] ?? 'neutral'}>
    {state === 'waiting-children' ? 'waiting for children' : state}
  </Badge>
);

export const jobHref = (queue: string, id: string): string => href('job', { name: queue, id });

export const JobLink = ({ queue, id }: { queue: string; id: string }) => (
  <a href={jobHref(queue, id)}>{id}</a>
);
