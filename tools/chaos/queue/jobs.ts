// The jobs of the test: 10 to 500 ms long. One in a hundred always fails, and one in twenty fails the first
// time.

export interface QueueJob {
  readonly number: number;
  readonly ms: number;
  readonly fails: 'never' | 'once' | 'always';
}

export function drawJob(number: number, draw: (bound: number) => number): QueueJob {
  const luck = draw(100);
  return { number, ms: 10 + draw(491), fails: luck === 0 ? 'always' : luck <= 5 ? 'once' : 'never' };
}

/** The time that workers spend on the job if none of them is killed. */
export function costMs({ ms, fails }: QueueJob, attempts: number): number {
  return ms * (fails === 'always' ? attempts : fails === 'once' ? 2 : 1);
}
