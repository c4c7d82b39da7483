// Reports the controller's verdicts on unfit brokers, and the defaults for data that other brokers overrule.

import { safestDefaults, stableMs, type ImpairmentKind } from '@tidemark/controller';
import { groupBy } from '@tidemark/core';
import { listed, type HealthInputs, type HealthReason } from './health-reason.ts';

const GUIDE = 'docs/operations/unfit-brokers.md';

export function fitnessReasons(inputs: HealthInputs): HealthReason[] {
  const { image, config } = inputs;
  return [
    ...unfitReasons(
      inputs,
      'crashes',
      `find the cause in its log and in that of its supervisor, such as a memory limit. It is fit again after a clean restart, or when it has run for ${stableMs(image, config) / 1000} s`,
      '',
    ),
    ...unfitReasons(
      inputs,
      'settings',
      `restart it with the values of the other brokers. If the change is intended, make it on them, too`,
      'tidemark broker diff',
    ),
    ...overruledReasons(inputs),
  ];
}

function unfitReasons(
  { image }: HealthInputs,
  kind: ImpairmentKind,
  remedy: string,
  command: string,
): HealthReason[] {
  const verdicts = image.brokers().flatMap(({ id }) =>
    image
      .impairments(id)
      .filter((each) => each.kind === kind)
      .map(({ cause }) => ({ id, cause })),
  );
  return [...groupBy(verdicts, ({ cause }) => cause)].map(([cause, same]) => ({
    severity: 'warning',
    what: 'unfit-brokers',
    detail: `${same.length > 1 ? 'each of ' : ''}${listed(
      'broker',
      same.map(({ id }) => id),
    )} is unfit, because ${cause}. It gets no new replicas, and leads only where no other replica can`,
    remedy: `${remedy} (${GUIDE})`,
    // A stopped broker cannot be asked for its settings.
    command: same.some(({ id }) => image.isActive(id)) ? command : '',
  }));
}

function overruledReasons({ image }: HealthInputs): HealthReason[] {
  const disputed = safestDefaults(image).filter(({ overruled }) => overruled.length > 0);
  return [
    ...groupBy(disputed, ({ holders, overruled }) => `${holders.join()} ${overruled.join()}`).values(),
  ].map((same) => {
    const [{ holders, overruled }] = same;
    const stopped = holders.filter((id) => !image.isActive(id));
    const applied =
      holders.length === 0
        ? 'only what all of their values allow is deleted'
        : `the value of ${listed('broker', holders)} applies instead of that of ${listed('broker', overruled)}, because it keeps more data`;
    const outlook =
      stopped.length === 0 ? '' : '. A stopped broker counts until it returns or its replicas are replaced';
    return {
      severity: 'warning',
      what: 'overruled-defaults',
      detail: `brokers with replicas disagree about ${same.map(({ name }) => name).join(', ')}: ${applied}${outlook}`,
      remedy: `give all brokers the same value. A topic's own setting applies at once, and so does one from "tidemark broker alter" (${GUIDE})`,
      command: 'tidemark broker diff',
    };
  });
}
