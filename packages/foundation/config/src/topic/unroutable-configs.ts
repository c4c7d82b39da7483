// What a topic does with records that no binding matches.

import { oneOf, string } from '../descriptor.ts';

export const UNROUTABLE_POLICY_CONFIG = 'unroutable.policy';
export const UNROUTABLE_TOPIC_CONFIG = 'unroutable.topic.name';

/** How many times a record is forwarded at most. Limits the cost of deciding on it. */
export const MAX_UNROUTABLE_HOPS = 4;

export const unroutableSpecs = {
  [UNROUTABLE_POLICY_CONFIG]: oneOf(['keep', 'reject'], 'keep', {
    own: true,
    scope: 'topic',
    dynamic: true,
    doc: 'What happens to a record that no binding of any group matches, unless `unroutable.topic.name` is set. `keep`: it is stored, and only consumers without bindings get it. `reject`: its producer gets INVALID_RECORD.',
  }),
  [UNROUTABLE_TOPIC_CONFIG]: string('', {
    own: true,
    scope: 'topic',
    dynamic: true,
    doc: 'The topic to which records are moved if no binding of any group matches them. Records that it cannot take are rejected. The client that sets this must be allowed to read this topic and to write to the other one. Empty: `unroutable.policy` applies.',
  }),
};

/** The header of a forwarded record that names the topic that it came from. */
export const UNROUTABLE_ORIGIN_HEADER = 'tidemark.unroutable.topic';
