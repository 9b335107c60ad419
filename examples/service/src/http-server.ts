import { fastify, type FastifyInstance } from 'fastify';
import { config } from './config.ts';
import { toFailure } from './http-status.ts';

export function createHttpServer(): FastifyInstance {
  const app = fastify({ logger: { level: config.LOG_LEVEL } });

  app.setErrorHandler((error: Error, request, reply) => {
    const { status, message } = toFailure(error);
    if (status >= 500) request.log.error(error);
    if (status === 409 || status === 503) reply.header('retry-after', 1);
    return reply.code(status).send({ message });
  });

  // app.close() ends only the connections that are idle at that moment. One
  // with a running request would delay it until the keep-alive timeout.
  app.addHook('onSend', async (_request, reply) => {
    if (!app.server.listening) reply.header('connection', 'close');
  });

  return app;
}
