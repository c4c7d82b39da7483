// ClusterService.WatchMetadata: sends the requested metadata immediately, and then its changes. At most one
// message is in flight, so a slow client skips intermediate states and receives the latest one.
//
// A broker that has lost contact with the controller has no new metadata. It ends all watches and rejects new
// ones, so that clients watch another broker. It still serves GetMetadata, which keeps clients working while
// there is no controller.

import { MemoryMeter } from '@tidemark/async';
import { havePermissionsChanged } from '@tidemark/controller';
import { TidemarkError } from '@tidemark/core';
import type { WatchMetadataRequestOutput, WatchMetadataResponse } from '@tidemark/messages';
import { HANDLER_BYTES } from '../../cost.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { NodeContext } from '../../node-context.ts';
import { longWork } from '../../scheduling.ts';
import { metadataResponse } from './metadata-responses.ts';
import { topicsWithNewMetadata } from './topic-metadata.ts';
import { AllTopics, NamedTopics, type WatchedTopics } from './watched-topics.ts';

const controllerOf = ({ metadata }: NodeContext): number => metadata.leader?.nodeId ?? -1;

export const watchMetadata = defineStream({
  name: 'WatchMetadata',
  cost: HANDLER_BYTES,
  open(
    context: NodeContext,
    stream: MessageStream<WatchMetadataRequestOutput, WatchMetadataResponse>,
  ): StreamHandler {
    const { replicas } = context;
    const endCutOff = (): void => {
      const message = 'this broker has lost its connection to the controller: use another broker';
      stream.fail(new TidemarkError('NETWORK_EXCEPTION', message));
    };
    /** Undefined until the client's first request arrives. */
    let watched: WatchedTopics | undefined;
    let isOutdated = false;
    let sending = false;
    /** The brokers and the controller that were last sent, as JSON. */
    let shownNodes = '';
    let controllerId = -1;
    // This function does not wait, so that only the encoded message stays in memory until it is sent.
    const show = (topicsOfStream: WatchedTopics): Promise<void> | undefined => {
      const { topics, onlyChanges } = topicsOfStream.take(context, stream.caller);
      const metadata = metadataResponse(context, topics);
      controllerId = controllerOf(context);
      const nodes = JSON.stringify([controllerId, metadata.brokers]);
      if (onlyChanges && topics.length === 0 && nodes === shownNodes) return undefined;
      shownNodes = nodes;
      return stream.sent({ metadata, onlyChanges });
    };
    const showChanges = async (): Promise<void> => {
      const work = longWork(context, stream.caller);
      while (isOutdated) {
        // One change of the cluster can concern thousands of watches.
        const wait = work.pause();
        if (wait !== undefined) await wait;
        isOutdated = false;
        if (!stream.isClosed) await show(watched!);
      }
      sending = false;
    };
    const changed = (): void => {
      isOutdated = true;
      if (sending) return;
      sending = true;
      showChanges().catch((thrown: unknown) => stream.fail(thrown));
    };
    const stop = context.metadata.onImage((image, previous) => {
      if (watched === undefined) return;
      if (havePermissionsChanged(image.access, previous.access)) watched.permissionsChanged();
      watched.topicsChanged(topicsWithNewMetadata(image, previous));
      const haveNodesChanged =
        image.parts.brokers !== previous.parts.brokers || controllerOf(context) !== controllerId;
      if (haveNodesChanged || watched.hasOutdated) changed();
    });
    const stopCutOff = replicas?.onCutOff(endCutOff);
    const meter = new MemoryMeter(stream.memory);
    stream.onMessage((message) => {
      if (message.allTopics && !(watched instanceof AllTopics)) watched = new AllTopics();
      watched ??= new NamedTopics();
      if (watched instanceof NamedTopics) {
        watched.add(message.topics);
        if (!meter.set(watched.heapBytes, 0)) throw stream.memory.shortageError(watched.heapBytes);
      }
      if (replicas?.isCutOff === true) endCutOff();
      else changed();
    });
    return {
      close: () => {
        stop();
        stopCutOff?.();
      },
    };
  },
});
