// Combines and validates settings from flags, environment variables, a file and the defaults, in this order
// of precedence. The caller reads the file and the environment. All problems are reported together.

import { isSimilarSettingName } from './client/other-client-setting-names.ts';
import {
  Config,
  specOf,
  type ConfigKeys,
  type ConfigSetting,
  type ConfigTable,
  type RawSetting,
  type IgnoredSetting,
} from './config.ts';
import type { ConfigSpecs, ConfigValue } from './descriptor.ts';
import { configNameOf, environmentName, isKubernetesServiceVariable } from './environment.ts';
import { NO_LIMIT } from './no-limit.ts';
import { editDistance, nearestName, REDACTED, type ConfigProblem, type ConfigSource } from './problem.ts';
import { parseProperties } from './properties.ts';
import { formatConfigValue, parseConfigValue } from './value.ts';

export interface ConfigInputs {
  /** The contents of a .properties file. */
  readonly file?: string;
  /** The name of the file in messages. */
  readonly fileName?: string;
  /** Environment variables. Settings have the prefix `TIDEMARK_`; those of a node can also have `KAFKA_`. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Variables with the prefix that are not settings, such as those of the CLI. */
  readonly ignoredVariables?: readonly string[];
  /** Command-line flags (`--name value`). */
  readonly flags?: Readonly<Record<string, ConfigValue>>;
  /** The `config` option of a client. Undefined values are ignored. */
  readonly options?: Readonly<Record<string, ConfigValue | undefined>>;
  /** Reads the file named by a `*_FILE` variable. Throws if the file cannot be read. */
  readonly readSecretFile?: (path: string) => string;
}

export type ResolvedConfig<S extends ConfigSpecs> =
  | { readonly ok: true; readonly config: Config<S>; readonly ignored: readonly IgnoredSetting[] }
  | { readonly ok: false; readonly problems: readonly ConfigProblem[] };

export function resolveConfig<S extends ConfigSpecs>(
  table: ConfigTable<S>,
  inputs: ConfigInputs,
): ResolvedConfig<S> {
  const problems: ConfigProblem[] = [];
  const { compatibility } = table;
  const variables = compatibility?.variables(inputs.environment ?? {});
  const file = fromFile(inputs);
  const settings = new Map<string, ConfigSetting>();
  const ignored = new Map(variables?.ignored.map((each) => [each.name, each]));
  const invalid: (readonly [RawSetting, ConfigProblem])[] = [];
  // Later layers take precedence. An invalid value is an error even if a later layer overrides it. Otherwise,
  // the node would fail to start once the override is removed.
  const layers = [
    file,
    variables?.given ?? [],
    fromEnvironment(table, inputs, problems),
    fromRecord(inputs.flags, 'flag', (name) => `flag --${name}`),
    fromRecord(inputs.options, 'option', () => 'config option'),
  ];
  for (const given of layers.flat()) {
    const { name, value, source } = given;
    const checked = checkSetting(table, name, value, source);
    const reason = specOf(table, name)?.ignored;
    if ('cause' in checked) invalid.push([given, checked]);
    else if (reason === undefined) settings.set(name, checked);
    else ignored.set(name, { name, source, reason });
  }
  const valid = new Config(table, settings);
  if (compatibility?.allowsDuplicates(valid) !== true) problems.push(...duplicatesIn(file));
  for (const [given, problem] of invalid) {
    const { name, source } = given;
    const reason = compatibility?.tolerates(given, valid);
    if (reason === undefined) problems.push(problem);
    else ignored.set(name, { name, source, reason });
  }
  problems.push(...(variables?.problems ?? []));
  if (problems.length > 0) return { ok: false, problems };
  const config = valid.overlaid(compatibility?.implied(valid) ?? new Map());
  const contradictions = (table.rules ?? []).flatMap((rule) => rule(config));
  if (contradictions.length > 0) return { ok: false, problems: contradictions };
  return { ok: true, config, ignored: [...ignored.values()] };
}

/** Validates a setting. Returns a problem if the name is unknown or the value is invalid. */
export function checkSetting(
  table: ConfigKeys,
  name: string,
  value: ConfigValue,
  source: ConfigSource,
): ConfigSetting | ConfigProblem {
  const spec = specOf(table, name);
  if (spec === undefined) return unknownKey(table, name, value, source);
  const parsed = parseConfigValue(spec, value);
  if (parsed.ok) {
    const setting = { value: parsed.value, source };
    return parsed.value === NO_LIMIT
      ? { ...setting, text: formatConfigValue(value, spec.type).trim() }
      : setting;
  }
  const shown = spec.sensitive ? REDACTED : formatConfigValue(value);
  return { name, value: shown, source, cause: parsed.cause, remedy: parsed.remedy };
}

/** No setting resembles a longer name, and comparing it with all of them would take long. */
const MAX_SIMILAR_LENGTH = 128;

/**
 * For an unknown name, returns the setting that the user probably meant, or `text` with what to do instead.
 */
export function suggestionFor(
  table: ConfigKeys,
  name: string,
): { readonly key?: string | undefined; readonly text?: string | undefined } {
  if (name.length > MAX_SIMILAR_LENGTH) return {};
  const { elsewhere = {}, synonyms = {} } = table;
  const known = Object.keys(table.specs);
  const text = Object.entries(elsewhere).find(([other]) => isSimilarSettingName(name, other))?.[1];
  if (text !== undefined) return { text };
  const synonym = Object.entries(synonyms).find(
    ([other, key]) => isSimilarSettingName(name, other) && key in table.specs,
  );
  const key =
    known.find((each) => isSimilarSettingName(name, each)) ?? synonym?.[1] ?? nearestName(name, known);
  return key === undefined || (DELETES_DATA.test(key) && !isTypoOf(name, key)) ? {} : { key };
}

/** Settings that can make a broker delete or lose records or offsets. */
const DELETES_DATA = /retention|cleanup\.policy|compaction|unclean|expiration|\bttl\b|\bdelete\b/;

/**
 * Whether a name is the known one but for a letter or two, with the same unit. A name that is only similar
 * may mean something else: `local.retention.ms` keeps the records that `log.retention.ms` deletes, and 7 in
 * `log.retention.mins` is not 7 ms.
 */
function isTypoOf(name: string, known: string): boolean {
  const given = name
    .toLowerCase()
    .replaceAll(/[_-]/g, '.')
    .replace(/\.(msecs?|millis)$/, '.ms');
  const unitLetters = (text: string): string => text.split('.').at(-1)!.split('').sort().join('');
  const hasUnit = /\.(ms|bytes|minutes|hours)$/.test(known);
  return (!hasUnit || unitLetters(given) === unitLetters(known)) && editDistance(given, known, 3) < 3;
}

function unknownKey(
  table: ConfigKeys,
  name: string,
  value: ConfigValue,
  source: ConfigSource,
): ConfigProblem {
  const { text, key: near } = suggestionFor(table, name);
  const remedy =
    text ??
    (near === undefined
      ? 'Remove it; docs/reference/configuration.md lists all settings.'
      : `Did you mean ${source.kind === 'environment' ? environmentName(near) : near}?`);
  // The value may be a secret if the name is a misspelled sensitive setting.
  const secret =
    (near !== undefined && table.specs[near]?.sensitive === true) ||
    /password|secret|token|credential|jaas|private/i.test(name);
  return {
    name,
    value: secret ? REDACTED : formatConfigValue(value),
    source,
    cause: `unknown ${table.title} setting`,
    remedy,
  };
}

interface Line extends RawSetting {
  readonly line: number;
}

function fromFile({ file = '', fileName = 'config file' }: ConfigInputs): readonly Line[] {
  return parseProperties(file).map((each) => ({
    ...each,
    source: { kind: 'file', where: `${fileName}:${each.line}` },
  }));
}

function duplicatesIn(file: readonly Line[]): readonly ConfigProblem[] {
  const firstLines = new Map<string, number>();
  return file.flatMap(({ name, line, source }) => {
    const first = firstLines.get(name) ?? line;
    firstLines.set(name, first);
    if (first === line) return [];
    const cause = `is already set in line ${first}`;
    return [{ name, value: undefined, source, cause, remedy: 'Remove one of the two lines.' }];
  });
}

function fromEnvironment(table: ConfigKeys, inputs: ConfigInputs, problems: ConfigProblem[]): RawSetting[] {
  const given: RawSetting[] = [];
  const environment = inputs.environment ?? {};
  for (const variable of Object.keys(environment).sort()) {
    const value = environment[variable];
    const name = configNameOf(variable);
    if (name === undefined || value === undefined || inputs.ignoredVariables?.includes(variable)) continue;
    const source: ConfigSource = { kind: 'environment', where: `environment variable ${variable}` };
    if (specOf(table, name) !== undefined) given.push({ name, value, source });
    else if (secretName(table, variable) !== undefined)
      readSecret(table, variable, value, inputs, given, problems);
    else if (!isKubernetesServiceVariable(variable)) given.push({ name, value, source });
  }
  return given;
}

/** Returns the sensitive setting that a `*_FILE` variable belongs to. */
function secretName(table: ConfigKeys, variable: string): string | undefined {
  const name = variable.endsWith('_FILE') ? configNameOf(variable.slice(0, -'_FILE'.length)) : undefined;
  return name !== undefined && specOf(table, name)?.sensitive === true ? name : undefined;
}

function readSecret(
  table: ConfigKeys,
  variable: string,
  path: string,
  inputs: ConfigInputs,
  given: RawSetting[],
  problems: ConfigProblem[],
): void {
  const name = secretName(table, variable)!;
  const source: ConfigSource = { kind: 'environment', where: `environment variable ${variable}` };
  const reject = (cause: string, remedy: string) =>
    problems.push({ name, value: undefined, source, cause, remedy });
  const direct = environmentName(name);
  if (inputs.environment?.[direct] !== undefined) {
    reject(`${direct} is set too`, 'Remove one of the two variables.');
    return;
  }
  if (inputs.readSecretFile === undefined) {
    reject('reading secrets from files is not supported here', `Set ${direct}.`);
    return;
  }
  try {
    // Editors and `kubectl create secret` end the file with a newline that is not part of the secret.
    given.push({ name, value: inputs.readSecretFile(path).replace(/\r?\n$/, ''), source });
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    reject(`the file cannot be read: ${why}`, 'Set the path of a readable file.');
  }
}

function fromRecord(
  record: Readonly<Record<string, ConfigValue | undefined>> | undefined,
  kind: ConfigSource['kind'],
  where: (name: string) => string,
): RawSetting[] {
  return Object.entries(record ?? {}).flatMap(([name, value]) =>
    value === undefined ? [] : [{ name, value, source: { kind, where: where(name) } }],
  );
}
