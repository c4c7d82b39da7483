// Converts between the fields of the message `QueueOptions` and the settings of a queue's share group.

import type { ValueOf } from '../descriptor.ts';
import { PAUSED_CONFIG, type GroupConfig, type GroupSpecs } from './group-overrides.ts';
import {
  isCompoundQueueOption,
  queueOptionNames,
  queueOptionSpec,
  queueOptionTable,
  UNLIMITED_SETTING,
  zeroIfUnlimited,
  type QueueField,
  type QueueOptionName,
} from './queue-options.ts';

/** Messages have the value of an enum as plain text, which the controller validates. */
type Widened<Value> = Value extends string ? string : Value;
type FieldValue<Row> = Row extends { setting: infer Setting extends keyof GroupSpecs }
  ? Widened<ValueOf<GroupSpecs[Setting]>>
  : Row extends { write(value: infer Value): unknown }
    ? Value
    : never;

type FieldValues = { readonly paused: boolean } & {
  readonly [Row in (typeof queueOptionTable)[QueueOptionName] as Row['field']]: FieldValue<Row>;
};

function fieldOf(name: QueueOptionName): QueueField<unknown> {
  if (isCompoundQueueOption(name)) return queueOptionTable[name];
  const { field, setting } = queueOptionTable[name];
  const isLimit = queueOptionSpec(name).noLimit !== undefined;
  return {
    field,
    settings: [setting],
    write: (value) => [isLimit && value === 0 ? UNLIMITED_SETTING : String(value)],
    read: (config) =>
      isLimit ? zeroIfUnlimited(config.get<keyof GroupSpecs>(setting) as number) : config.get(setting),
  };
}

/** A pause is temporary state. So it is no option, and neither code nor a manifest can declare it. */
const paused: QueueField<boolean> = {
  field: 'paused',
  settings: [PAUSED_CONFIG],
  write: (isPaused) => [isPaused || undefined],
  read: (config) => config.get(PAUSED_CONFIG),
};

const fields: readonly QueueField<unknown>[] = [...queueOptionNames.map(fieldOf), paused];

/** The changes of settings for the options that are given. An undefined `value` removes the setting. */
export function queueOptionChanges(given: {
  readonly [Field in keyof FieldValues]?: FieldValues[Field] | null | undefined;
}): readonly { readonly name: string; readonly value: string | undefined }[] {
  return fields.flatMap((each) => {
    const value = given[each.field as keyof FieldValues];
    if (value == null) return [];
    const values = each.write(value);
    return each.settings.map((name, at) => ({ name, value: values[at]?.toString() }));
  });
}

/** The options that are in force. */
export const queueOptionValues = (config: GroupConfig): FieldValues =>
  Object.fromEntries(fields.map((each) => [each.field, each.read(config)])) as FieldValues;

/** The name of the field that a setting stores, or else that of the setting. */
export const queueFieldOf = (setting: string): string =>
  fields.find(({ settings }) => settings.includes(setting))?.field ?? setting;

/** The option that a setting stores, if there is one. */
export const queueOptionOf = (setting: string): QueueOptionName | undefined =>
  queueOptionNames.find((name) => fieldOf(name).settings.includes(setting));
