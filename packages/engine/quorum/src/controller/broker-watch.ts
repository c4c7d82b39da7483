// Finds failed brokers. It collects the evidence of probes, refused connections and withdrawals in the broker
// sessions, and runs the active controller's periodic tasks, which fence a broker whose session has ended.

import type { ListeningClock } from '@tidemark/async';
import { dueTasks, type LinkSurvey, type RepairStatus } from '@tidemark/controller';
import type { BrokerId, NodeId } from '@tidemark/core';
import type { MetadataNodeOptions } from '../metadata-node-options.ts';
import type { PeerRequests } from '../peer/peer-requests.ts';
import { peerChannels, type PeerRouter } from '../peer/peer-router.ts';
import { Reachability } from '../peer/reachability.ts';
import type { MetadataState } from '../raft/metadata-state.ts';
import type { RaftQuorum } from '../raft/raft-quorum.ts';
import type { ActiveController } from './active-controller.ts';
import { PeriodicTasks } from './periodic-tasks.ts';
import { SettingsSurvey } from './settings-survey.ts';

interface NodeParts {
  readonly active: ActiveController;
  readonly quorum: Pick<RaftQuorum, 'leader' | 'voters' | 'fail' | 'transferLeadership'>;
  readonly state: Pick<MetadataState, 'image' | 'onImage'>;
  readonly router: PeerRouter;
  /** The lane of the `NODE_COMMANDS`. */
  readonly requests: PeerRequests;
  readonly listening: ListeningClock;
}

export class BrokerWatch {
  readonly reachability: Reachability;
  readonly settings: SettingsSurvey;
  readonly #options: MetadataNodeOptions;
  readonly #active: ActiveController;
  readonly #listening: ListeningClock;
  readonly #periodicTasks: PeriodicTasks;

  constructor(
    options: MetadataNodeOptions,
    { active, quorum, state, router, requests, listening }: NodeParts,
  ) {
    const { config, clock, prng, sessionTimeoutMs, broker, onTaskDone, onTaskFailed } = options;
    this.#options = options;
    this.#active = active;
    this.#listening = listening;
    this.#periodicTasks = new PeriodicTasks({
      periodicTasks: dueTasks,
      config,
      sessions: active.sessions,
      image: () => active.pendingImage,
      onImage: (listener) => state.onImage(listener),
      submit: (command) => active.submit(command),
      clock: listening,
      prng,
      onDone: onTaskDone,
      onFailure: (command, cause) => onTaskFailed?.(command, cause),
      onFatal: (cause) => quorum.fail(cause),
    });
    this.reachability = new Reachability({
      clock,
      listening,
      channel: router.channel(peerChannels.roundTrip),
      timeoutMs: config.get('broker.unreachable.timeout.ms'),
      refusedTimeoutMs: refusedTimeoutMs(config),
      sessionTimeoutMs,
      broker,
      image: () => state.image,
      leader: () => quorum.leader?.nodeId,
      voters: () => quorum.voters,
      isActive: () => active.isActive,
      onUnreachable: (id) => this.#unreachable(id),
      onSurvey: (survey) => this.#surveyed(survey, quorum),
    });
    this.settings = new SettingsSurvey({
      active,
      broker,
      config,
      prng,
      requests,
      clock: listening,
      onResponse: () => this.#periodicTasks.runSoon(),
      onFatal: (cause) => quorum.fail(cause),
    });
    state.onImage((image, previous) => {
      this.reachability.changed();
      if (image.parts.brokers !== previous.parts.brokers) this.settings.update();
    });
    router.onArriving((from) => this.reachability.messageArriving(from));
    router.onRouted(() => this.reachability.madeProgress());
  }

  get repairStatus(): RepairStatus | undefined {
    return this.#periodicTasks.state?.repair;
  }

  /** Called when this node has become the active controller. */
  activate(): void {
    this.settings.activate();
    this.#periodicTasks.activate(this.#listening.monotonicMs());
  }

  deactivate(): void {
    this.settings.deactivate();
    this.#periodicTasks.deactivate();
  }

  /** See `MetadataNode.brokerWithdrew`. */
  withdrew(broker: BrokerId, forMs: number): void {
    const nowMs = this.#listening.monotonicMs();
    this.reachability.exclude(broker, nowMs + forMs);
    if (this.#active.isActive && this.#active.sessions.end(broker, nowMs)) this.#periodicTasks.runSoon();
  }

  /**
   * A peer refused a connection. The active controller applies this to the broker's session. Another voter
   * only records it, because it may become the next active controller after the current one is lost.
   */
  connectionRefused(peer: NodeId): void {
    const { onRefused } = this.#options;
    const nowMs = this.#listening.monotonicMs();
    const broker = peer as number as BrokerId;
    if (!this.#active.isActive) {
      this.#active.refusals.add(broker, nowMs);
      return;
    }
    if (!this.#active.sessions.onConnectionRefused(broker, nowMs)) return;
    // A broker that shut down cleanly is already fenced.
    if (this.#active.pendingImage.broker(broker)?.fenced !== false) return;
    onRefused?.(broker);
    this.#periodicTasks.runSoon();
  }

  #surveyed(survey: LinkSurvey, quorum: NodeParts['quorum']): void {
    const { preferredLeader, onLinkCut } = this.#options;
    const { links } = this.#active.sessions;
    const before = links.confirmed.length;
    const successor = links.observe(survey, this.#listening.monotonicMs());
    if (links.confirmed.length > before) this.#periodicTasks.runSoon();
    // The successor would return the role to the preferred leader.
    if (successor === undefined || preferredLeader === survey.self) return;
    if (quorum.transferLeadership(successor).ok) onLinkCut?.(survey.unreached.get(survey.self)!, successor);
  }

  /**
   * Ends the session of an unreachable broker, so that the periodic tasks fence it. Called repeatedly until
   * the image shows the broker as fenced.
   */
  #unreachable(broker: BrokerId): void {
    if (!this.#active.sessions.end(broker, this.#listening.monotonicMs())) return;
    this.#options.onUnreachable?.(broker);
    this.#periodicTasks.runSoon();
  }
}

/** A refused connection shows that the process is gone, so a slow network is no reason to wait longer. */
const MAX_REFUSED_TIMEOUT_MS = 500;

/**
 * How long the host of a silent broker must refuse connections before the broker is fenced. A cluster that is
 * tuned to replace its controller sooner also replaces a broker sooner.
 */
export const refusedTimeoutMs = (config: MetadataNodeOptions['config']): number =>
  Math.min(MAX_REFUSED_TIMEOUT_MS, config.get('controller.quorum.election.timeout.ms') / 2);
