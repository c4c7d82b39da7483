// Generates docs/reference/configuration.md, the types of the client settings and the files for queue options
// from the config tables in dist/ (run `tsc -b packages/foundation/config` first). `--check` writes nothing
// and exits with 1 if a committed file is out of date.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { format } from 'oxfmt';
import {
  adminConfigs,
  brokerConfigs,
  consumerConfigs,
  configDescriptors,
  environmentName,
  formatSetting,
  groupConfigs,
  NO_LIMIT,
  producerConfigs,
  shareConsumerConfigs,
  topicConfigs,
} from './dist/index.js';
import { clientConfigTypes } from './client-config-types.js';
import { mainSettings } from './main-settings.js';
import { queueOptionFiles, queueOptionProblems } from './queue-option-files.js';

const page = fileURLToPath(new URL('../../../docs/reference/configuration.md', import.meta.url));
const types = fileURLToPath(new URL('../../client/src/generated/client-config.ts', import.meta.url));

const code = (text) => '`' + text + '`';

function bounds({ type, min, max }) {
  if (!['int', 'long', 'double'].includes(type)) return undefined;
  const open = max === undefined || max === NO_LIMIT || max === 2 ** 31 - 1;
  if (min === undefined) return open ? undefined : `at most ${max}`;
  return open ? `at least ${min}` : `${min} to ${max}`;
}

function defaultText(descriptor) {
  if (descriptor.derivedDefault !== undefined) return `default ${descriptor.derivedDefault}`;
  if (descriptor.default === NO_LIMIT && descriptor.noLimit === undefined) return 'default no limit';
  const text = formatSetting(descriptor, descriptor.default);
  return text === '' ? 'default empty' : `default ${code(text)}`;
}

function facts(descriptor, withEnvironment) {
  const { type, unit, values, topicOverride, brokerDefault, dynamic, own, scope } = descriptor;
  return [
    unit === undefined ? type : `${type}, ${unit}`,
    brokerDefault === undefined ? defaultText(descriptor) : `overrides ${code(brokerDefault)}`,
    bounds(descriptor),
    values === undefined ? undefined : `${type === 'list' ? 'any' : 'one'} of ${values.map(code).join(', ')}`,
    topicOverride === undefined ? undefined : `topic override ${code(topicOverride)}`,
    scope === 'broker' || scope === 'both'
      ? dynamic
        ? 'can be changed at run time'
        : 'needs a restart'
      : undefined,
    withEnvironment ? code(environmentName(descriptor.name)) : undefined,
    own ? 'Tidemark only' : undefined,
  ]
    .filter((fact) => fact !== undefined)
    .join(' · ');
}

function section(title, introduction, table, withEnvironment = false) {
  const entries = configDescriptors(table).map(
    (descriptor) =>
      `- ${code(descriptor.name)}: ${descriptor.doc.replaceAll('<', '\\<')}\n\n  _${facts(descriptor, withEnvironment)}_\n`,
  );
  return `## ${title}\n\n${introduction}\n\n${entries.join('\n')}`;
}

function mainSection([task, reasons]) {
  const rows = Object.entries(reasons).map(([name, reason]) => {
    const descriptor = configDescriptors(brokerConfigs).find((each) => each.name === name);
    if (descriptor === undefined) throw new Error(`main-settings.js names ${name}, which is not a setting`);
    const perTopic =
      descriptor.topicOverride === undefined ? '' : ` Topic setting: ${code(descriptor.topicOverride)}.`;
    return `- ${code(name)} (${defaultText(descriptor)}): ${reason}${perTopic}`;
  });
  return `### ${task}\n\n${rows.join('\n')}\n`;
}

const client = 'Set them in the `config` option of the client, or with `-X name=value` on the command line.';
const text = `# Configuration

<!-- Generated from packages/foundation/config/src by packages/foundation/config/generate-config-docs.js; do not edit. -->

Most clusters need only the main settings below. The complete lists follow, for a [node](#node), [topic](#topic), [group](#group),
[producer](#producer), [consumer](#consumer), [share consumer](#share-consumer) and [admin client](#admin-client).

## Main settings

These are settings of a node. A producer also chooses \`acks\`; the guide to [durability](../guides/durability.md) explains how both work together.
The compose files, the Helm chart and \`tidemark cluster init\` already contain the settings that form a cluster.

${Object.entries(mainSettings).map(mainSection).join('\n')}
## How to set them

Most settings have the same names, values and defaults as in Kafka. Settings that Kafka does not have are marked "Tidemark only".
The defaults of \`default.replication.factor\`, \`min.insync.replicas\`, \`flush.policy\` and \`auto.create.topics.enable\` differ,
because Kafka's defaults can lose data. Some limits are lower, to keep memory use bounded.

A node reads its settings from command-line flags (\`--set name=value\`), environment variables, a \`.properties\` file and the defaults,
in this order of priority. To get the name of the environment variable, write the setting in capitals, replace \`.\` with \`_\`, \`_\`
with \`__\` and \`-\` with \`___\`, and add the prefix \`TIDEMARK_\`. For passwords, you can set the same variable with the suffix \`_FILE\`
to the path of a file that contains the value. A node does not start if a setting is unknown, out of range or in conflict with
another one. It reports all such problems at once, with the place where each value was set.

A \`server.properties\` of Kafka and the \`KAFKA_\` variables of its image work, too. Settings that only tune Kafka are ignored, each with
a line in the log. See [Migrating from Kafka](../guides/migrating-from-kafka.md#reuse-the-configuration).

${section('Node', 'Settings of `tidemark server`.', brokerConfigs, true)}
${section('Topic', 'Set them when you create a topic, or later with `tidemark topic alter`. A topic without its own value uses the setting of the node.', topicConfigs)}
${section('Group', 'Set them with `tidemark group alter`, also before the group exists. A group without its own value uses the setting of the node.', groupConfigs)}
${section('Producer', client, producerConfigs)}
${section('Consumer', client, consumerConfigs)}
${section('Share consumer', client, shareConsumerConfigs)}
${section('Admin client', client, adminConfigs)}`;

const outputs = [
  [page, text],
  [types, clientConfigTypes((descriptor) => facts(descriptor, false))],
  ...queueOptionFiles,
];
for (const problem of queueOptionProblems()) {
  process.stderr.write(`${problem}\n`);
  process.exitCode = 1;
}
const style = JSON.parse(readFileSync(new URL('../../../.oxfmtrc.json', import.meta.url), 'utf8'));
for (const [file, content] of outputs) {
  const { code: formatted, errors } = await format(file, content, style);
  if (errors.length > 0) throw new Error(`${file} cannot be formatted: ${errors[0].message}`);
  if (!process.argv.includes('--check')) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, formatted);
  } else if (!existsSync(file) || readFileSync(file, 'utf8') !== formatted) {
    process.stderr.write(
      `${file} is out of date; run: node packages/foundation/config/generate-config-docs.js\n`,
    );
    process.exitCode = 1;
  }
}
