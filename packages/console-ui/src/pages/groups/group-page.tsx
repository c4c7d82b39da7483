import { Page } from '../../components/layout.tsx';

export const GroupPage = () => <Page title="Group">{null}</Page>;
