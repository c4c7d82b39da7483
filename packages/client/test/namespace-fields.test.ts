// The option `namespace` must know every field of the API that contains the name of a topic, group or
// transactional ID.
import { type MessageShape, methodSchemas } from '@tidemark/grpc';
import { expect } from 'chai';
import { fieldRenamer } from '../src/namespace/name-fields.ts';

/** Text fields without such names, as `field` or `Message.field`. ACLs keep their full names. */
const OTHER_FIELDS = new Set(
  `
  ConfigChange.name ConfigEntry.name ConfigSynonym.name ErrorDetail.name FeatureLevel.name GroupProtocol.name
  ListRecurringRecordsRequest.name ListSchedulesRequest.filter NamespaceDefault.name NamespaceDefault.value NewRecurringRecord.name NodeEndpoint.name
  QuotaValue.name RecurringRecord.name RecurringRecordId.name aclsReason addUsers anonymousListeners clientHost clientId clusterId
  command cron damage detail directoryId documentation exchangeId expression goneReaderIds groupInstanceId host hostId id ip
  impairments key keys blockedBy lastError leader leaderDirectoryId listenerName lockedUsers mechanism member memberId memberIds message metadata namespace operation
  owner path queueId patternType pauseReason permission principal protocol protocolName protocolType rack rackId readerId readerIds reason remedy
  removeUsers repairCause requestId resourceName resourceType result selectors serverAssignor softwareName softwareVersion state states subscribedPattern timeZone token
  RestoreClusterRequest.configs backup deletedTopics notes BackupPart.name problems wholeBackup
  RestoreTopicRequest.configs RestoreTopicResponse.prefix generation sourceCluster storedTopic storedTopics warnings awaitedTopics acceptedLosses
  JobEvent.name JobEvent.stack JobEvent.text JobEvent.worker
  ItemError.name DoubtfulFolder.prefix deleteIds deletedFolders keepReason backedUpTopics
  ShareAcknowledgement.logs ShareAcknowledgement.stack ShareAcknowledgement.successorIds
  topicId traceparent type user users version what`.split(/\s+/),
);

const unknownFields = ({ name: owner, fields }: MessageShape): readonly string[] =>
  fields.flatMap(({ name, type, message }) => {
    if (message !== undefined) return unknownFields(message);
    const isKnown =
      fieldRenamer(owner, name) !== undefined ||
      OTHER_FIELDS.has(name) ||
      OTHER_FIELDS.has(`${owner}.${name}`);
    return type !== 'string' || isKnown ? [] : [`${owner}.${name}`];
  });

describe('the option namespace', () => {
  it('knows every text field of every request and response', () => {
    const messages = methodSchemas()
      .filter(({ path }) => path.startsWith('/tidemark'))
      .filter(({ path }) => !path.startsWith('/tidemark.v1.AdminService/'))
      // The library does not call it, and its references to jobs contain full names.
      .filter(({ path }) => !path.includes('.QueueService/'))
      .flatMap(({ request, response }) => [request, response]);
    expect(
      [...new Set(messages.flatMap(unknownFields))],
      'add them to name-fields.ts, or to OTHER_FIELDS',
    ).to.deep.equal([]);
  });
});
