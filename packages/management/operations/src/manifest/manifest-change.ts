// The steps of a plan.
import type {
  AclEntry,
  TypedBinding,
  ConfigAlteration,
  NamespaceChanges,
  NewNamespace,
  NewQueueOptions,
  NewTopicSpec,
  QuotaDescription,
} from '@tidemark/client/admin';
import type { CronEntry } from './cron-entry.ts';

/** One change in a plan. `remove` deletes an entry or resets a setting. */
export interface ManifestChange {
  readonly kind: 'add' | 'change' | 'remove';
  /** The line printed by `apply`, without its sign. */
  readonly text: string;
  /** Consecutive changes can share an action, which makes all of them at once. */
  readonly action: ManifestAction;
}

export type ManifestAction =
  | { readonly type: 'createNamespace'; readonly name: string; readonly options: NewNamespace }
  | { readonly type: 'alterNamespace'; readonly name: string; readonly changes: NamespaceChanges }
  | {
      readonly type: 'createQueue';
      readonly name: string;
      readonly options: NewQueueOptions;
      readonly adopt: boolean;
    }
  | { readonly type: 'alterQueue'; readonly name: string; readonly options: NewQueueOptions }
  | { readonly type: 'createTopic'; readonly topic: NewTopicSpec }
  | { readonly type: 'addPartitions'; readonly name: string; readonly totalCount: number }
  | { readonly type: 'alterConfigs'; readonly alteration: ConfigAlteration }
  | {
      readonly type: 'bind' | 'unbind';
      readonly group: string;
      readonly topic: string;
      readonly bindings: readonly TypedBinding[];
    }
  | { readonly type: 'bindToNothing'; readonly group: string; readonly topic: string }
  | { readonly type: 'putCron' | 'removeCron'; readonly entry: CronEntry }
  | { readonly type: 'createAcl' | 'deleteAcl'; readonly acl: AclEntry }
  | {
      readonly type: 'alterQuota';
      readonly target: Pick<QuotaDescription, 'user' | 'clientId' | 'ip'>;
      readonly name: string;
      readonly value: number | undefined;
    };
