// Lets the requests of a client provide their frames, where grpc-js would allocate one per message. See
// README.md. Applications can install a later grpc-js, so a missing internal is no error here: grpc-js then
// copies the message into its own frame.

import type { Client } from '@grpc/grpc-js';
import type { CopiedMessage } from './copied-message.ts';

export interface FramingMessage extends CopiedMessage {
  /**
   * Called instead of `copy`. Returns the uncompressed message with its prefix, or undefined to let grpc-js
   * copy it.
   */
  frame?(): Buffer | undefined;
}

/** `CompressionFilterFactory`, which creates a filter for each call. */
interface FilterFactory {
  createFilter(): {
    readonly sendCompression?: {
      writeMessage?: (message: FramingMessage, compress: boolean) => Promise<Buffer>;
    };
  };
}

interface ChannelInternals {
  readonly internalChannel?: {
    readonly filterStackFactory?: { readonly factories?: readonly FilterFactory[] };
  };
}

export function allowPreframedMessages(client: Client): void {
  const { internalChannel } = client.getChannel() as ChannelInternals;
  for (const factory of internalChannel?.filterStackFactory?.factories ?? []) {
    const create = factory.createFilter.bind(factory);
    factory.createFilter = () => {
      const filter = create();
      const handler = filter.sendCompression;
      if (handler?.writeMessage === undefined) return filter;
      const write = handler.writeMessage.bind(handler);
      handler.writeMessage = (message, compress) => {
        const frame = message.frame?.();
        return frame === undefined ? write(message, compress) : Promise.resolve(frame);
      };
      return filter;
    };
  }
}
