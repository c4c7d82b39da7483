import { Page } from '../../components/layout.tsx';

export const RecordPage = () => <Page title="Record">{null}</Page>;
