// Compares the settings of the running brokers.
import type { Admin } from '@tidemark/client/admin';
import { parseListeners } from '@tidemark/config';
import { groupBy } from '@tidemark/core';

/** These say which node it is, or where it runs. */
const OWN_SETTINGS = new Set([
  'node.id',
  'broker.id',
  'process.roles',
  'host.id',
  'broker.rack',
  'log.dirs',
  'log.dir',
  'advertised.listeners',
]);
/** These only give another setting its value, which is compared. */
const OTHER_UNITS = new Set(['log.retention.minutes', 'log.retention.hours', 'log.roll.hours']);

export interface SettingValue {
  readonly name: string;
  /** As text. A secret is redacted, and `listeners` has only the names. */
  readonly value: string;
  readonly brokerIds: readonly number[];
}

/**
 * Returns each value of the settings that differ between brokers. `skipped` has the brokers that are fenced,
 * and so cannot be asked. Needs `describe-configs` on the cluster.
 */
export async function differingSettings(
  admin: Admin,
): Promise<{ readonly values: readonly SettingValue[]; readonly skipped: readonly number[] }> {
  const { brokers } = await admin.cluster.describe();
  const running = brokers.filter(({ fenced }) => !fenced);
  const described = await Promise.all(
    running.map(async ({ id }) => {
      const { entries } = await admin.configs.describe({ type: 'broker', name: `${id}` });
      return entries.map(({ name, value }) => ({
        id,
        name,
        value: name === 'listeners' ? namesOf(value) : value,
      }));
    }),
  );
  const compared = described.flat().filter(({ name }) => !OWN_SETTINGS.has(name) && !OTHER_UNITS.has(name));
  const values = [...groupBy(compared, ({ name }) => name)].flatMap(([name, all]) => {
    const byValue = [...groupBy(all, ({ value }) => value)];
    // A broker lists a setting of one listener only if it is set.
    if (byValue.length === 1 && (all.length === running.length || !name.startsWith('listener.name.')))
      return [];
    return byValue.map(([value, same]) => ({ name, value, brokerIds: same.map(({ id }) => id) }));
  });
  return { values, skipped: brokers.filter(({ fenced }) => fenced).map(({ id }) => id) };
}

const namesOf = (listeners: string): string =>
  parseListeners(listeners.split(','))
    .map(({ name }) => name)
    .sort()
    .join();
