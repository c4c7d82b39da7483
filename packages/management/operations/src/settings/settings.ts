// Describes the settings of a topic, group or broker, and previews a change. Values stay text, so that 64-bit
// numbers are exact.
import type { Admin, ConfigItem, ConfigResourceRef } from '@tidemark/client/admin';
import {
  brokerConfigs,
  describeValidValues,
  formatSetting,
  groupConfigs,
  parseConfigValue,
  plainConfigText,
  specOf,
  topicConfigs,
  type ConfigSpec,
} from '@tidemark/config';
import { invalidInputError } from '../operation-error.ts';
import { dataLossWarning } from './data-loss.ts';

const TABLES = { topic: topicConfigs, group: groupConfigs, broker: brokerConfigs };

export interface Setting extends ConfigItem {
  /** The value is set for this resource, not inherited. */
  readonly isOverride: boolean;
  readonly unit: ConfigSpec['unit'];
  /** All valid values, if there are few. */
  readonly choices: readonly string[] | undefined;
  /** A sentence that describes the valid values. */
  readonly validValues: string | undefined;
}

async function entriesOf(
  admin: Admin,
  resource: ConfigResourceRef,
  keys: readonly string[],
): Promise<readonly ConfigItem[]> {
  const described = await admin.configs.describe(resource, keys, { includeSynonyms: keys.length > 0 });
  return described.entries;
}

const isSetFor = ({ type }: ConfigResourceRef, { source }: Pick<ConfigItem, 'source'>): boolean =>
  source.endsWith(`-${type}`);

/** Overrides come first. Settings without an effect are left out unless they are set. */
export async function describeSettings(
  admin: Admin,
  resource: ConfigResourceRef,
): Promise<readonly Setting[]> {
  const settings = (await entriesOf(admin, resource, [])).flatMap((entry): Setting[] => {
    // A newer broker can have settings that this version does not know.
    const spec = specOf(TABLES[resource.type], entry.name);
    const isOverride = isSetFor(resource, entry);
    if (spec?.ignored !== undefined && !isOverride) return [];
    const choices =
      entry.type === 'boolean' ? ['true', 'false'] : entry.type === 'enum' ? spec?.values : undefined;
    return [
      { ...entry, isOverride, unit: spec?.unit, choices, validValues: spec && describeValidValues(spec) },
    ];
  });
  return settings.sort(
    (one, other) => Number(other.isOverride) - Number(one.isOverride) || (one.name < other.name ? -1 : 1),
  );
}

export interface SettingChange {
  readonly before: string;
  /** The new value, converted to a form without a unit: `1d` becomes `86400000`. */
  readonly after: string;
  /** How the change can lose records. */
  readonly warning: string | undefined;
}

/**
 * Without `value`, the override is removed. Rejects an invalid value, but does not check it against other
 * settings.
 */
export async function planSettingChange(
  admin: Admin,
  resource: ConfigResourceRef & { readonly type: 'topic' | 'group' },
  name: string,
  value: string | undefined,
): Promise<SettingChange> {
  const spec = specOf(TABLES[resource.type], name);
  if (spec === undefined)
    throw invalidInputError(`${name} is not a ${resource.type} setting of this version`);
  const { value: before, synonyms = [] } = (await entriesOf(admin, resource, [name]))[0]!;
  const inherited = synonyms.find((each) => !isSetFor(resource, each))?.value;
  const after = plainConfigText(spec, value ?? inherited ?? formatSetting(spec, spec.default));
  const [current, next] = [parseConfigValue(spec, before), parseConfigValue(spec, after)];
  // The broker's value can be outside the range that is allowed for overrides.
  if (!next.ok && value !== undefined) throw invalidInputError(`${name}=${value} ${next.cause}`, next.remedy);
  return {
    before,
    after,
    warning: current.ok && next.ok ? dataLossWarning(name, current.value, next.value) : undefined,
  };
}
