// Replays the sequences that were recorded with Apache Kafka, and compares the responses. See
// differential/README.md.

import { expect } from 'chai';
import { verdictOf } from './differential/classify.ts';
import { coverageOf } from './differential/coverage.ts';
import { readRecording } from './differential/recording.ts';
import { allSequences } from './differential/scenarios/index.ts';
import type { Exchange } from './differential/sequence.ts';
import { runOnTidemark } from './differential/tidemark-target.ts';

describe('the recorded responses of Apache Kafka', () => {
  let recorded: readonly Exchange[];
  before(() => {
    recorded = readRecording();
  });

  it('cover every API, version and request field', () => {
    expect(
      coverageOf(recorded).gaps,
      'extend the scenarios, and run `make suite NAME=differential ARGS=--record`',
    ).to.eql([]);
  });

  it('are those of the current scenarios', () => {
    const sequences = allSequences();
    const changed = sequences.find(
      ({ steps }, at) => JSON.stringify(steps) !== JSON.stringify(recorded[at]?.steps),
    );
    expect(changed?.scenario, 'run `make suite NAME=differential ARGS=--record`').to.equal(undefined);
    expect(recorded).to.have.length(sequences.length);
  });

  it("differ from Tidemark's only as intended @extended", async () => {
    const { unintended, unused } = verdictOf(recorded, await runOnTidemark(recorded));
    expect(unintended.join('\n'), 'unintended differences').to.equal('');
    expect(unused, 'intended differences that did not occur').to.eql([]);
  }).timeout(300_000);
});
