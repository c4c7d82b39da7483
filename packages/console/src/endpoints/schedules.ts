export const scheduleEndpoints = {};
