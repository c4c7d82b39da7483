// Compares the timeouts under "Who watches whom" in the reference with the settings and the sources.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { brokerConfigs, consumerConfigs, producerConfigs } from '@tidemark/config';

const PAGE = new URL('../../../docs/reference/failures.md', import.meta.url);
const SETTINGS: Readonly<Record<string, { readonly default?: unknown }>> = {
  ...producerConfigs.specs,
  ...consumerConfigs.specs,
  ...brokerConfigs.specs,
};

/** Each value that is written like "9 s (`name`)", with the source to which its row links. */
function documentedValues(): { name: string; value: number; source: string }[] {
  const section = readFileSync(PAGE, 'utf8').split('## Who watches whom')[1]!;
  return [...section.matchAll(/^\| \[.+?\]\((.+?)\).*$/gm)].flatMap(([row, source]) =>
    [...row.matchAll(/([\d.]+)( s)? \(`(.+?)`\)/g)].flatMap(([, number, unit, names]) =>
      names!.split('`, `').map((name) => {
        const isMs = unit !== undefined && !name.endsWith('_SECONDS');
        return { name, value: Number(number) * (isMs ? 1_000 : 1), source: source! };
      }),
    ),
  );
}

function constantIn(source: string, name: string): number {
  const found = new RegExp(`\\b${name}(?: =|:) ([\\d_.]+)[;,]?$`, 'm').exec(
    readFileSync(new URL(source, PAGE), 'utf8'),
  );
  return Number(found?.[1]!.replaceAll('_', ''));
}

describe('the table of liveness checks', () => {
  const documented = documentedValues();

  it('states the real defaults', () => {
    expect(documented.length).to.be.above(25);
    for (const { name, value, source } of documented)
      expect(SETTINGS[name]?.default ?? constantIn(source, name), name).to.equal(value);
  });

  it('has the timeouts in the order that the page requires', () => {
    const valuesOf = (name: string): number[] => {
      const found = documented.filter((each) => each.name === name);
      expect(found.length, name).to.be.above(0);
      return found.map(({ value }) => value);
    };
    for (const [shorter, longer] of [
      ['MAX_REFUSED_TIMEOUT_MS', 'broker.unreachable.timeout.ms'],
      ['broker.unreachable.timeout.ms', 'broker.session.timeout.ms'],
      ['controller.quorum.election.timeout.ms', 'controller.quorum.fetch.timeout.ms'],
      ['controller.quorum.fetch.timeout.ms', 'broker.session.timeout.ms'],
      ['broker.session.timeout.ms', 'replica.lag.time.max.ms'],
      ['broker.session.timeout.ms', 'UNREACHABLE_MS'],
      ['broker.session.timeout.ms', 'SILENCE_MS'],
    ] as const)
      expect(Math.max(...valuesOf(shorter)), `${shorter} < ${longer}`).to.be.below(
        Math.min(...valuesOf(longer)),
      );
  });
});
