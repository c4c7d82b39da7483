export const topicEndpoints = {};
