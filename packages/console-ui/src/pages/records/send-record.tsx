export const SendRecord = (_props: { topic: string }) => null;
