import { Page } from '../../components/layout.tsx';

export const OverviewPage = () => <Page title="Overview">{null}</Page>;
