// Reports wrong clocks, and what the cluster does about them.

import {
  clocksAgree,
  describeClockOffset,
  isConfirmedBasis,
  type ClockReport,
  type MetadataImage,
} from '@tidemark/controller';
import type { BrokerId } from '@tidemark/core';
import { counted, listed, named, type HealthInputs, type HealthReason } from './health-reason.ts';

const SYNCHRONIZE = 'synchronize the clocks of all hosts, for example with NTP';

const warning = (detail: string, remedy: string, command = ''): HealthReason => ({
  severity: 'warning',
  what: 'clock-offset',
  detail,
  remedy,
  command,
});

export function clockReasons({ clocks, image }: HealthInputs): HealthReason[] {
  if (clocks === undefined) return [];
  const offsets = [...clocks.offsetsMs].sort(([one], [other]) => one - other);
  if (!isConfirmedBasis(clocks.basis)) return [noMajorityReason(offsets)];
  return [
    ...(clocks.jump === undefined ? [] : [jumpReason(clocks.jump)]),
    ...wrongClockReasons(offsets, image),
  ];
}

type Offsets = readonly (readonly [nodeId: number, offsetMs: number])[];

function wrongClockReasons(offsets: Offsets, image: MetadataImage): HealthReason[] {
  return offsets.flatMap(([id, offsetMs]) => {
    const isImpaired = image.hasImpairment(id as BrokerId, 'clock');
    if (clocksAgree(offsetMs, 0) && !isImpaired) return [];
    const leads = isImpaired ? ', and leads only partitions that no other replica can lead' : '';
    return warning(
      `the clock of node ${id} is ${describeClockOffset(offsetMs)} those of most nodes, so the node uses their time${leads}`,
      SYNCHRONIZE,
    );
  });
}

function noMajorityReason(offsets: Offsets): HealthReason {
  const effect =
    'no majority of the nodes agrees on the time, so nothing is deleted by age and disks may fill';
  const differing = offsets
    .filter(([, offsetMs]) => !clocksAgree(offsetMs, 0))
    .map(([id, offsetMs]) => `the clock of node ${id} is ${describeClockOffset(offsetMs)} the time in use`);
  if (differing.length > 0) return warning(`${effect}: ${named(differing)}`, SYNCHRONIZE);
  const ids = offsets.map(([id]) => id);
  return warning(
    `${effect}: only ${listed('node', ids)} responded`,
    'start the other nodes, or unregister the brokers that will not return',
  );
}

function jumpReason({ byMs, leftMs }: NonNullable<ClockReport['jump']>): HealthReason {
  const left = counted(Math.ceil(leftMs / 60_000), 'more minute');
  return warning(
    `the cluster time has jumped ${Math.round(byMs / 1_000)} s ahead, or all nodes were stopped for that long, so this time counts towards no deletion for ${left}`,
    'if the clocks are wrong, correct them before then; if they are right, wait, or accept the time to let deletions catch up now',
    'tidemark cluster accept-time',
  );
}
