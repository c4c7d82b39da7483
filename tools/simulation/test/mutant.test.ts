import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { INVARIANTS_OFF, mutants, applyMutant, type Mutant } from '@tidemark/simulation';

describe('mutants', () => {
  const mutant: Mutant = {
    name: 'm',
    file: 'f',
    find: 'a + b',
    replace: 'a - b',
    expected: ['log-matching'],
  };

  it('are planted if their text occurs exactly once', () => {
    expect(applyMutant(mutant, 'return a + b;')).to.equal('return a - b;');
  });

  it('may change several places of a file', () => {
    const also = [{ find: 'c', replace: 'd' }];
    expect(applyMutant({ ...mutant, also }, 'return a + b + c;')).to.equal('return a - b + d;');
    expect(() => applyMutant({ ...mutant, also }, 'return a + b;')).to.throw(RangeError, 'stale');
  });

  it('are stale if their text is missing or occurs twice', () => {
    for (const source of ['return b + a;', 'a + b + (a + b)']) {
      expect(() => applyMutant(mutant, source)).to.throw(RangeError, 'stale');
    }
  });

  it('match the current source code', () => {
    for (const each of [...mutants, INVARIANTS_OFF]) {
      applyMutant(
        each,
        readFileSync(new URL(`../../../node_modules/@tidemark/${each.file}`, import.meta.url), 'utf8'),
      );
    }
  });

  it('have unique names, a change and an expected checker', () => {
    expect(new Set(mutants.map(({ name }) => name)).size).to.equal(mutants.length);
    for (const { name, find, replace, expected } of mutants) {
      expect(find, name).not.to.equal(replace);
      expect(expected, name).not.to.deep.equal([]);
    }
  });
});
