// All endpoints, by their path below `api/`.

import type * as z from 'zod';
import { aclEndpoints } from './acls.ts';
import { namespaceEndpoints } from './namespaces.ts';
import { quotaEndpoints } from './quotas.ts';
import { userEndpoints } from './users.ts';
import { bindingEndpoints } from './bindings.ts';
import { clientEndpoints } from './clients.ts';
import { clusterEndpoints } from './cluster.ts';
import { groupEndpoints } from './groups.ts';
import { jobEndpoints } from './jobs.ts';
import { queueEndpoints } from './queues.ts';
import { recordEndpoints } from './records.ts';
import { scheduleEndpoints } from './schedules.ts';
import { settingEndpoints } from './settings.ts';
import { topicChangeEndpoints } from './topic-changes.ts';
import { topicEndpoints } from './topics.ts';
import { transactionEndpoints } from './transactions.ts';

export const endpoints = {
  ...aclEndpoints,
  ...bindingEndpoints,
  ...clientEndpoints,
  ...clusterEndpoints,
  ...groupEndpoints,
  ...jobEndpoints,
  ...namespaceEndpoints,
  ...queueEndpoints,
  ...quotaEndpoints,
  ...recordEndpoints,
  ...scheduleEndpoints,
  ...settingEndpoints,
  ...topicChangeEndpoints,
  ...topicEndpoints,
  ...transactionEndpoints,
  ...userEndpoints,
};

type Endpoints = typeof endpoints;

/** The requests and responses as a client sees them. */
export type ConsoleApi = {
  [Path in keyof Endpoints]: {
    kind: Endpoints[Path]['kind'];
    input: z.input<Endpoints[Path]['input']>;
    output: Endpoints[Path] extends { output: infer Output } ? z.output<Output> : never;
  };
};
