import { runScenarios } from './run-scenarios.ts';
import { SUBJECTS } from './subjects.ts';

describe('each library @extended', () => {
  runScenarios(SUBJECTS.queues);
});
