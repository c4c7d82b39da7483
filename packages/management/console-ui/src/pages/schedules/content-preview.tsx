// The record that a dialog is about.

import type { RecordContent } from '@tidemark/console';
import type { Query } from '../../api.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Facts } from '../../components/layout.tsx';
import { PayloadLine } from '../../components/payload.tsx';

export const ContentPreview = ({
  topic,
  partition,
  query,
}: {
  topic: string;
  partition: number;
  query: Query<RecordContent>;
}) => (
  <Loaded query={query}>
    {({ key, value }) => (
      <Facts
        items={{
          Topic: `${topic}, partition ${partition}`,
          Key: <PayloadLine payload={key} wraps />,
          Value: <PayloadLine payload={value} wraps />,
        }}
      />
    )}
  </Loaded>
);
