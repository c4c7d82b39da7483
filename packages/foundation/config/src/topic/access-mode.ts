// The setting that stops the producers or the consumers of a topic, without ACLs.

import { oneOf } from '../descriptor.ts';

export const ACCESS_MODE_CONFIG = 'access.mode';

const ACCESS_MODES = ['read-write', 'read-only', 'write-only'] as const;
export type AccessMode = (typeof ACCESS_MODES)[number];

export const accessModeSpecs = {
  [ACCESS_MODE_CONFIG]: oneOf(ACCESS_MODES, 'read-write', {
    own: true,
    scope: 'topic',
    dynamic: true,
    doc: 'What clients can do with the records of this topic, whatever their ACLs allow. `read-only`: producers get POLICY_VIOLATION, and scheduled records and dead letters wait. `write-only`: consumers get TOPIC_AUTHORIZATION_FAILED. Replication, retention and compaction continue.',
  }),
};
