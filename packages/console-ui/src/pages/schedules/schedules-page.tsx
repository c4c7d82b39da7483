import { Page } from '../../components/layout.tsx';

export const SchedulesPage = () => <Page title="Schedules">{null}</Page>;
