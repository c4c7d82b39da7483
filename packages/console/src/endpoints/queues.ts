export const queueEndpoints = {};
