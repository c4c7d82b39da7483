export const clusterEndpoints = {};
