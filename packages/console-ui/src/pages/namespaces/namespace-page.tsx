import { Page } from '../../components/layout.tsx';

export const NamespacePage = () => <Page title="Namespace">{null}</Page>;
