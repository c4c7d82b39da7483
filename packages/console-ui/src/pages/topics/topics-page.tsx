import { Page } from '../../components/layout.tsx';

export const TopicsPage = () => <Page title="Topics">{null}</Page>;
