// Says which brokers have not contributed to a list.

import type { ApiError } from '@tidemark/console';
import { ErrorNotice } from './feedback.tsx';

export function MissingRows({
  what,
  brokers,
}: {
  what: string;
  brokers: readonly { brokerId: number; error: ApiError }[];
}) {
  // All brokers report the same partition without a leader.
  const distinct = new Map(brokers.map((each) => [each.error.message, each]));
  return (
    <>
      {[...distinct.values()].map(({ brokerId, error }) => (
        <ErrorNotice
          key={brokerId}
          title={`Some ${what} may be missing (broker ${brokerId})`}
          error={error}
        />
      ))}
    </>
  );
}
