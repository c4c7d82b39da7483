import { Page } from '../../components/layout.tsx';

export const GroupsPage = () => <Page title="Groups">{null}</Page>;
