import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { commandSchemas, formatLevels, recordSchemas } from '@tidemark/controller';
import { METADATA_VERSION_LEVEL } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const AT_LEVEL_1 = { file: 'metadata.version.initial=1' };

describe('metadata.version', () => {
  it('starts at the highest level, or at the configured one', () => {
    expect(TestCluster.withBrokers(1).image.metadataVersion).to.equal(METADATA_VERSION_LEVEL);
    const { image } = TestCluster.withBrokers(1, AT_LEVEL_1);
    expect(image.metadataVersion).to.equal(1);
    for (const [format, level] of Object.entries(formatLevels)) {
      expect(level).to.be.within(1, METADATA_VERSION_LEVEL);
      expect(image.allows(format as keyof typeof formatLevels), format).to.equal(level === 1);
    }
  });

  it('has a format for every record, command and field that level 1 does not have', () => {
    const withoutFormat = [
      ...recordSchemas.map((schema) => ({ ...schema, kind: 'record', more: schema.key })),
      ...commandSchemas.map((schema) => ({ ...schema, kind: 'command', more: schema.response })),
    ]
      // That command is sent only after all nodes have reported that they support it.
      .filter(({ type, format }) => format === undefined && type !== 'raiseMetadataVersion')
      .map(({ kind, type, more, fields, optional = {}, fieldFormats = {} }) => {
        const ungated = Object.keys(optional).filter((name) => !(name in fieldFormats));
        const groups = [Object.keys(fields), ungated, Object.keys(more)];
        return `${kind} ${type} ${groups.map((names) => `(${names.join(' ')})`).join(' ')}`;
      });
    // Never add to this file: set `format` or `fieldFormats` in the schema instead.
    const level1 = readFileSync(new URL('level-1-formats.txt', import.meta.url), 'utf8');
    expect(withoutFormat.sort()).to.deep.equal(level1.trimEnd().split('\n'));
  });
});
