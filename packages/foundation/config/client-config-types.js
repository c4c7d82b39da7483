// Generates TypeScript interfaces for the client settings. Common misspellings and foreign names are members,
// too, with a type that accepts no value. The compiler error then names the right setting.
import {
  adminConfigs,
  clientConfigs,
  consumerConfigs,
  configDescriptors,
  producerConfigs,
  shareConsumerConfigs,
  suggestionFor,
} from './dist/index.js';

const quote = (text) => `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
const camelCase = (name) => name.replace(/[._-](.)/g, (_, letter) => letter.toUpperCase());

function valueType({ type, values = [] }) {
  const members = values.map(quote).join(' | ');
  switch (type) {
    case 'boolean':
      return 'boolean | `${boolean}`';
    case 'int':
    case 'long':
    case 'double':
      return 'ConfigNumber';
    case 'list':
      return values.length === 0 ? 'string | readonly string[]' : `ConfigList<${members}>`;
    case 'enum':
      // Accept `acks: 1` as well as `acks: '1'`.
      return [members, ...values.filter((value) => /^-?\d+$/.test(value))].join(' | ');
    default:
      return 'string';
  }
}

/** Spellings that users often try, such as `lingerMs` and `linger`. */
const spellings = (name) => [camelCase(name), camelCase(name.replace(/\.ms$/, ''))];

/** Returns the declaration of each member by name. */
function members(table, facts) {
  const settings = configDescriptors(table).map((descriptor) => [
    descriptor.name,
    `/** ${descriptor.doc.replaceAll('*/', '*\\/')} _${facts(descriptor)}_ */
    readonly ${quote(descriptor.name)}?: ${valueType(descriptor)} | undefined;`,
  ]);
  const synonyms = Object.entries(table.synonyms ?? {}).filter(([, key]) => key in table.specs);
  const foreign = [...synonyms.map(([name]) => name), ...Object.keys(table.elsewhere ?? {})];
  const others = [
    ...configDescriptors(table).flatMap(({ name }) => spellings(name)),
    ...foreign.flatMap((name) => [name, camelCase(name)]),
  ];
  const hints = [...new Set(others)]
    .filter((name) => !(name in table.specs))
    .map((name) => {
      const { key, text = `Did you mean ${key}?` } = suggestionFor(table, name);
      return [name, `/** @deprecated ${text} */ readonly ${quote(name)}?: UnknownSetting<${quote(text)}>;`];
    });
  return new Map([...settings, ...hints]);
}

/** `facts` describes the type, default and bounds of a setting. */
export function clientConfigTypes(facts) {
  const shared = members(clientConfigs, facts);
  const declaration = (name, title, found, parent) => {
    const own = [...found].filter(([member, text]) => parent === undefined || shared.get(member) !== text);
    const extended = parent === undefined ? '' : ` extends ${parent}`;
    return `/** ${title} */\nexport interface ${name}${extended} {\n${own.map(([, text]) => text).join('\n')}\n}\n`;
  };
  return `// Generated from packages/foundation/config/src by packages/foundation/config/generate-config-docs.js; do not edit.
import type { ConfigList, ConfigNumber, UnknownSetting } from '../settings/config-values.ts';

${declaration('ClientConfigOptions', 'The settings that all clients have, by Kafka’s names.', shared)}
${declaration('ProducerConfigOptions', 'The settings of a producer.', members(producerConfigs, facts), 'ClientConfigOptions')}
${declaration('ConsumerConfigOptions', 'The settings of a consumer.', members(consumerConfigs, facts), 'ClientConfigOptions')}
${declaration('ShareConsumerConfigOptions', 'The settings of a share consumer.', members(shareConsumerConfigs, facts), 'ClientConfigOptions')}
${declaration('AdminConfigOptions', 'The settings of an admin client.', members(adminConfigs, facts), 'ClientConfigOptions')}`;
}
