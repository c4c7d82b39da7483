import { Page } from '../../components/layout.tsx';

export const TopicPage = () => <Page title="Topic">{null}</Page>;
