export const RecordBrowser = (_props: { topic: string }) => null;
