// All bindings of the cluster.

import { Page } from '../../components/layout.tsx';
import { BindingList } from './binding-list.tsx';

export const BindingsPage = () => (
  <Page title="Bindings" description="Rules that select which records of a topic a group or queue gets.">
    <div class="stack">
      <BindingList />
    </div>
  </Page>
);
