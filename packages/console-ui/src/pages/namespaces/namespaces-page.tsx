import { Page } from '../../components/layout.tsx';

export const NamespacesPage = () => <Page title="Namespaces">{null}</Page>;
