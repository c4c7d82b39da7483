// ClusterService.WatchMetadata: sends the requested metadata immediately and after every change. At most one
// message is in flight, so a slow client skips intermediate states and receives the latest one.
//
// A broker that has lost contact with the controller has no new metadata. It ends all watches and rejects new
// ones, so that clients watch another broker. It still serves GetMetadata, which keeps clients working while
// there is no controller.

import { changedTopics, havePermissionsChanged } from '@tidemark/controller';
import { TidemarkError } from '@tidemark/core';
import type { WatchMetadataRequestOutput, WatchMetadataResponse } from '@tidemark/messages';
import { topicPermission } from '../../access/topic-permission.ts';
import { HANDLER_BYTES } from '../../cost.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { NodeContext } from '../../node-context.ts';
import { describeTopic, metadataResponse } from './metadata-responses.ts';
import { WatchedTopics } from './watched-topics.ts';

const controllerOf = ({ metadata }: NodeContext): number => metadata.leader?.nodeId ?? -1;

export const watchMetadata = defineStream({
  name: 'WatchMetadata',
  cost: HANDLER_BYTES,
  open(
    context: NodeContext,
    stream: MessageStream<WatchMetadataRequestOutput, WatchMetadataResponse>,
  ): StreamHandler {
    const permission = topicPermission(context, stream.caller, 'describe');
    const { replicas } = context;
    const endIsolated = (): void => {
      const message = 'this broker has lost its connection to the controller: use another broker';
      stream.fail(new TidemarkError('NETWORK_EXCEPTION', message));
    };
    const named = new WatchedTopics();
    /** Whether the client watches all topics. Undefined until its first request arrives. */
    let allTopics: boolean | undefined;
    let sending = false;
    let shown = '';
    let controllerId = -1;
    const show = async (): Promise<void> => {
      if (sending || allTopics === undefined) return;
      sending = true;
      while (!stream.isClosed) {
        const metadata = metadataResponse(context, { allTopics, topics: [] }, permission);
        const topics = named.takeChanges((reference) => describeTopic(context, reference, permission));
        // Ignores the metadata offset, which increases with every change in the cluster.
        const seen = JSON.stringify({ ...metadata, metadataOffset: 0 });
        if (seen === shown && (allTopics || topics.length === 0)) break;
        shown = seen;
        controllerId = metadata.controllerId ?? -1;
        await stream.sent({ metadata: allTopics ? metadata : { ...metadata, topics } });
      }
      sending = false;
    };
    const changed = (): void => {
      show().catch((thrown: unknown) => stream.fail(thrown));
    };
    const stop = context.metadata.onImage((image, previous) => {
      // Two kinds of change affect every watched topic: ACLs determine which topics the client may see, and
      // the brokers' states determine which replicas are offline.
      const affectsAll =
        image.parts.brokers !== previous.parts.brokers ||
        havePermissionsChanged(image.access, previous.access);
      if (affectsAll) named.allChanged();
      const changes = changedTopics(image, previous);
      for (const { before, after } of changes) named.topicChanged((after ?? before)!);
      const haveTopicsChanged = allTopics === true ? changes.length > 0 : named.hasOutdated;
      if (affectsAll || haveTopicsChanged || controllerOf(context) !== controllerId) changed();
    });
    const stopIsolated = replicas?.onIsolated(endIsolated);
    stream.onMessage((message) => {
      allTopics = allTopics === true || message.allTopics;
      named.add(message.topics);
      if (replicas?.isIsolated === true) endIsolated();
      else changed();
    });
    return {
      close: () => {
        stop();
        stopIsolated?.();
      },
    };
  },
});
