// `make suite NAME=clients`: checks the examples in all languages that are installed. `make test-all` leaves
// out Java, because Maven needs the internet.
import { defineScenario, option, print } from '@tidemark/harness';
import { checks, startFixture } from './example-checks.ts';
import { buildExample, examples, isAvailable } from './examples.ts';

const LANGUAGES = ['node', 'java'] as const;

export const scenario = defineScenario({
  summary: 'The examples with generated stubs (needs Java and Maven)',
  options: { languages: option.choice(LANGUAGES, 'the examples to check').list().default(LANGUAGES) },
  async run({ languages }, { folder }) {
    for (const language of languages) {
      if (!(await isAvailable(examples[language]!))) {
        print(`${language}: skipped, because it or its gRPC tools are not installed`);
        continue;
      }
      const fixture = await startFixture(folder, await buildExample(language, folder));
      try {
        for (const [title, check] of Object.entries(checks)) {
          print(`${language} ${title}`);
          await check(fixture);
        }
      } finally {
        await fixture.stop();
      }
    }
    return { passed: true };
  },
});
