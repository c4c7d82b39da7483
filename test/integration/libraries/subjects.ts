// All scenarios, in the order of the page's table. Each group has its own test file, so that the groups run
// in parallel.
import { attempts } from './scenarios/attempts.ts';
import { connections } from './scenarios/connections.ts';
import { consumers } from './scenarios/consumers.ts';
import { data } from './scenarios/data.ts';
import { jobCalls } from './scenarios/job-calls.ts';
import { jobSafety } from './scenarios/job-safety.ts';
import { middleware } from './scenarios/middleware.ts';
import { security } from './scenarios/security.ts';
import { sending } from './scenarios/sending.ts';
import { workers } from './scenarios/workers.ts';

export const SUBJECTS = {
  topics: [sending, consumers, attempts],
  queues: [jobSafety, jobCalls, workers],
  clients: [data, middleware, connections, security],
} as const;

export const ALL_SUBJECTS = Object.values(SUBJECTS).flat();
