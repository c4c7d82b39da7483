// The client on whose behalf a broker acts after the request has ended.

import { struct, text, type FieldCodec } from './field-codec.ts';

/** Everything that ACLs and quotas depend on. */
export interface Owner {
  /** Such as `User:alice`. */
  readonly principal: string;
  /** The IP address from which the client connected. */
  readonly host: string;
  /** `client.id`, or an empty string if the client sent none. */
  readonly clientId: string;
}

export const ownerCodec: FieldCodec<Owner> = struct<Owner>({ principal: text, host: text, clientId: text });
