export const accessEndpoints = {};
