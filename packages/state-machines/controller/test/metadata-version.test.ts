import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { commandSchemas, formatLevels, recordSchemas, type VersionedFormat } from '@tidemark/controller';
import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { TEST_LEVEL, TestCluster } from './cluster.ts';

describe('metadata.version', () => {
  it('starts at the highest level, which allows every format', () => {
    const { image } = TestCluster.withBrokers(1);
    expect(image.metadataVersion).to.equal(METADATA_VERSION_LEVEL);
    for (const level of Object.values(formatLevels))
      expect(level).to.be.within(FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL);
  });

  it('has a format for every record, command and field that the first level does not have', () => {
    const withoutFormat = [
      ...recordSchemas.map((schema) => ({ ...schema, kind: 'record', more: schema.key })),
      ...commandSchemas.map((schema) => ({ ...schema, kind: 'command', more: schema.response })),
    ]
      .filter(({ format }) => format === undefined)
      .map(({ kind, type, more, fields, optional = {}, fieldFormats = {} }) => {
        const ungated = Object.keys(optional).filter((name) => !(name in fieldFormats));
        const groups = [Object.keys(fields), ungated, Object.keys(more)];
        return `${kind} ${type} ${groups.map((names) => `(${names.join(' ')})`).join(' ')}`;
      })
      .sort();
    const file = new URL('first-level-formats.txt', import.meta.url);
    // The file has the formats of 0.1.0 and never changes; see "Add a format" in CONTRIBUTING.md.
    expect(withoutFormat).to.deep.equal(readFileSync(file, 'utf8').trimEnd().split('\n'));
  });
});

describe('a format of a higher level', () => {
  const format = 'onlyInTests' as VersionedFormat;
  const register = commandSchemas.find(({ type }) => type === 'registerBroker')!;
  const topic = recordSchemas.find(({ type }) => type === 'topic')!;
  const added: [object, string][] = [];

  /** Adds a property to a table or schema until the test ends. */
  function add(target: object, name: string, value: unknown): void {
    expect(target).not.to.have.property(name);
    Reflect.set(target, name, value);
    added.push([target, name]);
  }

  function raise(cluster: TestCluster, level = TEST_LEVEL) {
    const brokers = cluster.image.brokers().map(({ id, epoch }) => ({ brokerId: id, brokerEpoch: epoch }));
    return cluster.run({ type: 'raiseMetadataVersion', level, brokers, validateOnly: false });
  }

  beforeEach(() => add(formatLevels, format, TEST_LEVEL));
  afterEach(() => {
    for (const [target, name] of added.splice(0)) Reflect.deleteProperty(target, name);
  });

  it('is allowed after the level is raised, which the controller must support', () => {
    const cluster = TestCluster.withBrokers(1);
    expect(raise(cluster, TEST_LEVEL + 1)).to.include({ error: 'INVALID_UPDATE_VERSION' });
    expect(cluster.image.allows(format)).to.equal(false);
    raise(cluster);
    expect(cluster.image.allows(format)).to.equal(true);
  });

  it('is rejected as a command until then', () => {
    const cluster = TestCluster.withBrokers(1);
    add(register, 'format', format);
    expect(cluster.tryRegister(2)).to.have.property('message').that.contains('tidemark cluster upgrade');
    raise(cluster);
    expect(cluster.tryRegister(2).ok).to.equal(true);
  });

  it('is rejected as a field only if the command has it', () => {
    const cluster = TestCluster.withBrokers(1);
    add(register.fieldFormats!, 'hostId', format);
    cluster.hostIds.set(3, 'a');
    expect(cluster.tryRegister(2).ok).to.equal(true);
    expect(cluster.tryRegister(3)).to.include({ error: 'UNSUPPORTED_VERSION' });
  });

  it('is never written as a record until then', () => {
    const cluster = TestCluster.withBrokers(1);
    add(topic, 'format', format);
    expect(() => cluster.create({ name: 'a' })).to.throw('a record is allowed by metadata.version');
    raise(cluster);
    expect(cluster.create({ name: 'a' })[0]!.ok).to.equal(true);
  });
});
