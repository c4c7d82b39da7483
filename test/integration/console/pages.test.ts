// The pages of the console in a browser. One file runs them all, because a cluster and a browser take seconds
// to start.
import { useConsole } from './console-fixture.ts';
import { testAccess } from './pages/access.ts';
import { testBindings } from './pages/bindings.ts';
import { testClients } from './pages/clients.ts';
import { testGroups } from './pages/groups.ts';
import { testJobs } from './pages/jobs.ts';
import { testNamespaces } from './pages/namespaces.ts';
import { testOverview } from './pages/overview.ts';
import { testQueues } from './pages/queues.ts';
import { testRecords } from './pages/records.ts';
import { testSchedules } from './pages/schedules.ts';
import { testTopics } from './pages/topics.ts';
import { testTransactions } from './pages/transactions.ts';

describe('the console @extended', () => {
  const test = useConsole();
  describe('clients', () => testClients(test));
  describe('topics', () => testTopics(test));
  describe('records', () => testRecords(test));
  describe('queues', () => testQueues(test));
  describe('jobs', () => testJobs(test));
  describe('groups', () => testGroups(test));
  describe('bindings', () => testBindings(test));
  describe('schedules', () => testSchedules(test));
  describe('transactions', () => testTransactions(test));
  describe('access', () => testAccess(test));
  describe('namespaces', () => testNamespaces(test));
  describe('overview', () => testOverview(test));
});
