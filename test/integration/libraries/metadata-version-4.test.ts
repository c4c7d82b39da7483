// Runs the scenarios that depend on stored formats on a cluster that was not raised to a newer level yet.
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { runScenarios } from './run-scenarios.ts';
import { ALL_SUBJECTS } from './subjects.ts';

describe('at metadata.version 4, each library @extended', () => {
  const stage = runScenarios(
    ALL_SUBJECTS.map(({ title, scenarios }) => ({
      title,
      scenarios: scenarios.filter((each) => each.atVersion4),
    })),
    {
      // A loader cannot change the modules of the bundled command.
      cli: fileURLToPath(new URL('../../../packages/cli/dist/main.js', import.meta.url)),
      nodeOptions: ['--import', new URL('../other-level.js?4', import.meta.url).href],
    },
  );

  before(async () => {
    const { features } = await stage().admin.cluster.describe();
    expect(features.find(({ name }) => name === 'metadata.version')).to.include({ level: 4 });
  });
});
