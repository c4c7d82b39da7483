export const bindingEndpoints = {};
