// The client on whose behalf a broker acts after the request has ended.

import { flag, optional, struct, text, type FieldCodec } from './field-codec.ts';

/** Everything that ACLs and quotas depend on. */
export interface Owner {
  /** Such as `User:alice`. */
  readonly principal: string;
  /** The IP address from which the client connected. */
  readonly host: string;
  /** `client.id`, or an empty string if the client sent none. */
  readonly clientId: string;
  /** Whether the user had a password in the cluster. Deleting it then ends all permissions, also those of ACLs that remain. */
  readonly hadPassword?: boolean | undefined;
}

export const ownerCodec: FieldCodec<Owner> = struct<Owner>({
  principal: text,
  host: text,
  clientId: text,
  hadPassword: optional(flag),
});
