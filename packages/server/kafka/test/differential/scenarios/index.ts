// All sequences of the differential test.

import { sequencesOf } from '../generate.ts';
import type { Sequence } from '../sequence.ts';
import { adminScenarios } from './admin.ts';
import { groupScenarios } from './groups.ts';
import { recordScenarios } from './records.ts';
import { securityScenarios } from './security.ts';
import { shareScenarios } from './share-groups.ts';
import { transactionScenarios } from './transactions.ts';
import { world } from './world.ts';

export const allSequences = (): Sequence[] => [
  world,
  ...[
    recordScenarios,
    groupScenarios,
    transactionScenarios,
    shareScenarios,
    adminScenarios,
    securityScenarios,
  ]
    .flat()
    .flatMap(sequencesOf),
];
