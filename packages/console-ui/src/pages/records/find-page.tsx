import { Page } from '../../components/layout.tsx';

export const FindPage = () => <Page title="Find">{null}</Page>;
