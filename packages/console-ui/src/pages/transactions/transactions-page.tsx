import { Page } from '../../components/layout.tsx';

export const TransactionsPage = () => <Page title="Transactions">{null}</Page>;
