import { Page } from '../../components/layout.tsx';

export const BindingsPage = () => <Page title="Bindings">{null}</Page>;
