import { Page } from '../../components/layout.tsx';

export const AccessPage = () => <Page title="Access">{null}</Page>;
