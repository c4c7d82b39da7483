// The requests of a simulated group member, whatever protocol carries them. Each resolves with undefined if
// no coordinator is known or no response arrives in time.

export interface Member {
  /** Empty before the first join. */
  readonly memberId: string;
  readonly generation: number;
}

export type GroupResponse<Fields = object> =
  | (Fields & { readonly error?: undefined })
  | { readonly error: string; readonly memberId?: string | undefined }
  | undefined;

export interface JoinResult extends Member {
  /**
   * The members that need an assignment from this one. Undefined unless it is the leader and has to assign.
   */
  readonly toAssign: readonly string[] | undefined;
}

export interface GroupRequests {
  /** Whether a request that has timed out can reach the broker after the next request. */
  readonly canArriveLate: boolean;
  join(memberId: string): Promise<GroupResponse<JoinResult>>;
  sync(
    member: Member,
    assignments: ReadonlyMap<string, Uint8Array>,
  ): Promise<GroupResponse<{ readonly assignment: Uint8Array }>>;
  heartbeat(member: Member): Promise<GroupResponse>;
  /** The offset is -1 if none is committed. */
  fetchOffset(partition: number): Promise<GroupResponse<{ readonly offset: number }>>;
  commitOffset(member: Member, partition: number, offset: number): Promise<GroupResponse>;
  /** Another process takes over, and does not know the coordinator. */
  restart(): void;
  /** Ends network faults. */
  stopFaults(): void;
}

export const SESSION_TIMEOUT_MS = 500;
export const REBALANCE_TIMEOUT_MS = 700;
export const PROTOCOL_TYPE = 'simulated';
export const PROTOCOL = { name: 'turns', metadata: new Uint8Array(4) };
