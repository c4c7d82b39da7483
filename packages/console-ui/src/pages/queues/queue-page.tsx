import { Page } from '../../components/layout.tsx';

export const QueuePage = () => <Page title="Queue">{null}</Page>;
