import type { ServiceView } from '@zkl/client-sdk';
import { fastify, type FastifyInstance } from 'fastify';
import type { Address } from '../src/directory.ts';
import { callService } from './call-service.ts';

/** One address for callers that do not use zkl, such as curl. */
export function createGateway(service: ServiceView<Address>): FastifyInstance {
  const app = fastify({
    logger: { level: 'warn' },
    forceCloseConnections: true,
  });
  app.route<{ Headers: { 'idempotency-key'?: string } }>({
    method: ['GET', 'PUT', 'POST', 'PATCH'],
    url: '/*',
    exposeHeadRoute: false,
    async handler(request, reply) {
      try {
        const { status, body } = await callService(service, {
          method: request.method,
          path: request.url.replace(/\?.*/, ''),
          body: request.body,
          key: request.headers['idempotency-key'],
        });
        return await reply.code(status).send(body);
      } catch (error) {
        return reply.code(503).send(error);
      }
    },
  });
  return app;
}
