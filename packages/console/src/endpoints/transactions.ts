export const transactionEndpoints = {};
