// Decides how a node treats Kafka requests while it has withdrawn from the cluster because its disk hangs.
// The node's metadata is frozen, so the node must not describe the cluster. It closes the connection instead,
// after which clients use another broker.
//
// Requests of group members are the exception and get NOT_COORDINATOR. After a closed connection, kafkajs
// would keep trying the same coordinator until its retries are used up. It would then join as a new member,
// and the group would wait for the old member's session to expire.

import { apiVersions } from '../requests/api-versions.ts';
import { consumerGroupHeartbeat } from '../requests/groups/consumer-group-heartbeat.ts';
import { heartbeat } from '../requests/groups/heartbeat.ts';
import { joinGroup } from '../requests/groups/join-group.ts';
import { leaveGroup } from '../requests/groups/leave-group.ts';
import { offsetCommit } from '../requests/groups/offset-commit.ts';
import { offsetFetch } from '../requests/groups/offset-fetch.ts';
import { saslAuthenticate } from '../requests/security/sasl-authenticate.ts';
import { saslHandshake } from '../requests/security/sasl-handshake.ts';
import { shareGroupHeartbeat } from '../requests/groups/share-group-heartbeat.ts';
import { syncGroup } from '../requests/groups/sync-group.ts';

const HANDSHAKE = [apiVersions, saslHandshake, saslAuthenticate];
const OF_MEMBERS = [
  joinGroup,
  syncGroup,
  heartbeat,
  leaveGroup,
  offsetCommit,
  offsetFetch,
  consumerGroupHeartbeat,
  shareGroupHeartbeat,
];

export function actionWhileWithdrawn(apiKey: number): 'serve' | 'not-coordinator' | 'close' {
  if (HANDSHAKE.some(({ key }) => key === apiKey)) return 'serve';
  return OF_MEMBERS.some(({ key }) => key === apiKey) ? 'not-coordinator' : 'close';
}
