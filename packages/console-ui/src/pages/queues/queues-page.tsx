import { Page } from '../../components/layout.tsx';

export const QueuesPage = () => <Page title="Queues">{null}</Page>;
