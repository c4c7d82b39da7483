export { ApiServer, type ApiServerOptions } from './api-server.ts';
export { ROUTES } from './routes/router.ts';
