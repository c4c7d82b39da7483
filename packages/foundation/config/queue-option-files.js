// Derives files from the table of queue options, and checks the hand-written files that must agree with it.
// The command line and the console get copies of their texts, because `--help` and a browser do not load this
// package.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expectedValue, NO_LIMIT, QUEUE_DEFAULTS, queueOptionSpec, queueOptionTable } from './dist/index.js';

const TABLE = 'packages/foundation/config/src/group/queue-options.ts';
const NOTICE = `Generated from ${TABLE} by "make generate"; do not edit.`;
const PROTO = 'proto/tidemark/v1/admin.proto';
const PROTO_TYPES = { boolean: 'bool', int: 'int32', long: 'int64', double: 'double', enum: 'string' };

const pathOf = (file) => fileURLToPath(new URL(`../../../${file}`, import.meta.url));
const read = (file) => readFileSync(pathOf(file), 'utf8');
const code = (text) => '`' + text + '`';
const separated = (name, separator) => name.replaceAll(/[A-Z]/g, `${separator}$&`).toLowerCase();
const capitalized = (text) => text[0].toUpperCase() + text.slice(1);

/** Derives the flag, the types and the range of a simple option from its setting. */
function simpleOption(name, { setting, label, doc }) {
  const spec = queueOptionSpec(name);
  const isLimit = spec.noLimit !== undefined;
  const choices = spec.type === 'boolean' ? [true, false] : spec.values;
  const orNull = isLimit ? ' | null' : '';
  const valueType = (choices?.map((each) => JSON.stringify(each)).join(' | ') ?? 'number') + orNull;
  const initial = QUEUE_DEFAULTS.get(setting) ?? spec.default;
  const unit = spec.unit === undefined ? '' : ` ${spec.unit}`;
  const numberName = spec.type === 'double' ? 'number' : 'count';
  const flag = {
    label,
    doc: isLimit ? doc.replace(/\.$/, ', or none.') : doc,
    argument: choices ? 'value' : ({ ms: 'duration', bytes: 'size' }[spec.unit] ?? numberName),
    choices: choices?.map((each) => [`${each}`, `${each}`]),
  };
  return {
    spec,
    isLimit,
    settings: [setting],
    flags: { [name]: flag },
    valueType,
    inputType: spec.unit === 'ms' ? `Duration${orNull}` : valueType,
    facts: `It is ${expectedValue(spec, undefined)}. Default: ${initial === NO_LIMIT ? 'no limit' : initial + unit}.`,
  };
}

/** Returns whether each file of the libraries for Python and Go has the option. */
const libraryFiles = (name) =>
  [
    ['clients/python/src/tidemark/_options.py', /class QueueOptions\b.*?\n\n\n/s, `${separated(name, '_')}:`],
    ['clients/python/src/tidemark/_queue.py', /class QueueCore\b.*?-> None/s, `${separated(name, '_')}:`],
    ['clients/go/queue.go', /type QueueOptions struct.*?\n}/s, `${capitalized(name)} `],
  ].map(([file, block, start]) => ({
    file,
    hasIt: new RegExp(`^\\s+${start}`, 'm').test(block.exec(read(file))[0]),
  }));

const options = Object.entries(queueOptionTable).map(([name, row]) => ({
  name,
  ...row,
  ...('setting' in row && simpleOption(name, row)),
  libraries: libraryFiles(name),
}));
const simpleOptions = options.filter(({ spec }) => spec !== undefined);
const flags = options.flatMap((option) =>
  Object.entries(option.flags).map(([name, flag]) => ({
    ...flag,
    name,
    option,
    usage: `--${separated(name, '-')} <${flag.argument}>`,
  })),
);

/** Yields what must still be edited by hand. */
export function* queueOptionProblems() {
  const [message] = /^message QueueOptions \{.*?^}/ms.exec(read(PROTO));
  const numbers = new Map([...message.matchAll(/(\w+) = (\d+);$/gm)].map(([, field, at]) => [field, +at]));
  let lastNumber = Math.max(...numbers.values());
  numbers.delete('paused');
  for (const { name, field, doc, spec, isLimit, libraries } of options) {
    const protoField = separated(field, '_');
    // Without `optional`, every request would set the option to 0.
    if (!new RegExp(`^  ${spec ? 'optional ' : ''}\\w+ ${protoField} =`, 'm').test(message)) {
      const type = spec ? `optional ${PROTO_TYPES[spec.type]}` : `Queue${capitalized(name)}`;
      const comment = doc ? `  // ${doc}${isLimit ? ' 0 means no limit.' : ''}\n` : '';
      const line = `  ${type} ${protoField} = ${numbers.get(protoField) ?? ++lastNumber};`;
      yield `${PROTO}: the message QueueOptions needs this field. Then run "make generate generate-clients".\n${comment}${line}`;
    }
    numbers.delete(protoField);
    for (const { file, hasIt } of libraries)
      if (!hasIt && libraries.some((each) => each.hasIt))
        yield `${file}: add the queue option ${name}, because both libraries offer the same options.`;
  }
  for (const field of numbers.keys()) yield `${TABLE}: add a row for the field ${field} of QueueOptions.`;
  for (const { name, setting, spec, isLimit } of simpleOptions) {
    if (!(spec.type in PROTO_TYPES)) yield `${TABLE}: ${name} needs a number, boolean or enum setting.`;
    if (isLimit ? spec.min < 1 : spec.default === NO_LIMIT)
      yield `${setting} needs "noLimit: -1" and a "min" of at least 1, because 0 means no limit for ${name}.`;
  }
}

const inputMember = ({ name, doc, facts, isLimit, inputType }) =>
  `/** ${doc} ${facts}${isLimit ? ' Null removes the limit.' : ''} */
  readonly ${name}?: ${inputType} | undefined;`;

const clientTypes = `// ${NOTICE}
import type { Duration } from '../settings/duration.ts';

export interface SimpleQueueOptions {
${simpleOptions.map(inputMember).join('\n')}
}

export interface SimpleQueueValues {
${simpleOptions.map(({ name, valueType }) => `readonly ${name}: ${valueType};`).join('\n')}
}`;

const constant = (name, value) => `// ${NOTICE}\nexport const ${name} = ${JSON.stringify(value)} as const;`;
const commandFlags = flags.map(({ usage, doc, choices }) => ({
  usage,
  help: doc[0].toLowerCase() + doc.slice(1).replace(/\.$/, ''),
  choices: choices?.map(([value]) => value),
}));
const consoleFields = flags.map(({ name, label, doc, choices }) => ({
  option: name,
  label,
  hint: doc,
  choices,
}));

function referenceSection(option) {
  const { name, field, settings, facts = '', libraries } = option;
  const own = flags.filter((flag) => flag.option === option);
  const inLibraries = `It is ${code(separated(name, '_'))} in Python, and ${code(capitalized(name))} in Go.`;
  return `## ${code(name)}

${own.map(({ usage, doc }) => `- ${code(usage)}: ${doc} ${facts}`).join('\n')}

Its gRPC field is ${code(separated(field, '_'))}, and it is stored in ${settings.map(code).join(', ')}.
${libraries[0].hasIt ? inLibraries : ''}
`;
}

const reference = `# Queue options

<!-- ${NOTICE} -->

Each heading is the name of an [option](../guides/job-queues.md#options) in the Node client and in a
[manifest](manifest.md#queues). The flags belong to \`tidemark queue create\` and \`tidemark queue alter\`. The cluster
stores the options as [settings of the queue's share group](configuration.md#group). The libraries for Python and Go take
the common options, and their stubs can set all fields of the [gRPC message](grpc-api.md) \`QueueOptions\`.

${options.map(referenceSection).join('\n')}`;

/** The path and the unformatted content of each derived file. */
export const queueOptionFiles = [
  ['packages/client/src/generated/queue-options.ts', clientTypes],
  ['packages/cli/src/generated/queue-flags.ts', constant('queueFlags', commandFlags)],
  ['packages/management/console-ui/src/generated/queue-fields.ts', constant('queueFields', consoleFields)],
  ['docs/reference/queue-options.md', reference],
].map(([file, content]) => [pathOf(file), content]);
