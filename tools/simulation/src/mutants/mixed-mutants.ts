// Mistakes in the rules for unfit brokers and for defaults that differ. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

const PLACEMENT = 'controller/dist/partitions/replica-assignment.js';
const DEFAULTS = 'controller/dist/brokers/safest-defaults.js';

const mistakes: readonly Mutant[] = [
  {
    name: 'mixed: the replica repair uses an unfit broker',
    file: 'controller/dist/repair/repair-round.js',
    find: 'id), room)[0]',
    replace: "id), room).find(({ kind }) => kind !== 'unfit')",
    also: [{ find: 'id))[0]', replace: "id)).find(({ kind }) => kind !== 'unfit')" }],
    expected: ['unfit-broker-used'],
  },
  {
    name: 'mixed: a new topic uses an unfit broker although there are enough others',
    file: PLACEMENT,
    find: "without('unfit', admitted)",
    replace: 'admitted',
    expected: ['unfit-broker-used'],
  },
  {
    name: 'mixed: a rolling change blocks new topics',
    file: PLACEMENT,
    find: '[undrained, fit, inUse].find(isEnough) ?? admitted',
    replace: 'fit',
    expected: ['difference-blocks'],
  },
  {
    name: 'mixed: elections ignore unfit settings',
    file: 'controller/dist/image/impairment.js',
    find: 'settings: 16',
    replace: 'settings: 0',
    expected: ['unfit-leader'],
  },
  {
    name: 'mixed: a verdict on settings never ends',
    file: 'controller/dist/brokers/unfit-settings.js',
    find: 'cause !== undefined && (isUnknown(broker) || references.every(isUnknown))',
    replace: 'cause !== undefined',
    expected: ['difference-blocks', 'repair-incomplete'],
  },
  {
    name: 'mixed: a broker that keeps crashing is not replaced',
    file: 'controller/dist/repair/replica-repair.js',
    find: 'loopingBrokers(image, sessions, delayMs)',
    replace: '[]',
    expected: ['repair-incomplete'],
  },
  {
    name: 'mixed: each broker applies its own defaults',
    file: DEFAULTS,
    find: 'of safestDefaults(image))',
    replace: 'of [])',
    expected: ['removed-too-early'],
  },
  {
    name: 'mixed: a coordinator applies its own retention of offsets',
    file: 'node/dist/features/groups.js',
    find: 'minutes === undefined',
    replace: 'true',
    expected: ['removed-too-early'],
  },
  {
    name: 'mixed: the defaults of a broker without replicas count',
    file: DEFAULTS,
    find: 'settings !== undefined && image.hasReplicas(id)',
    replace: 'settings !== undefined',
    expected: ['removed-record-kept'],
  },
];

export const mixedMutants = mistakes.map((mutant): Mutant => ({ ...mutant, profile: 'mixed' }));
