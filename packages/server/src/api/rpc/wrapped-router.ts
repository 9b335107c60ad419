import type { DescMethod } from '@bufbuild/protobuf';
import type { ConnectRouter, HandlerContext } from '@connectrpc/connect';

/** What serves a method. */
export type Handler = (request: unknown, context: HandlerContext) => unknown;

/** Makes the handler that takes the place of another one. */
export type WrapHandler = (method: DescMethod, handler: Handler) => Handler;

/** A router that wraps the handlers of whatever is added to it. */
export function wrapped(router: ConnectRouter, wrap: WrapHandler | undefined): ConnectRouter {
  if (wrap === undefined) return router;
  const outer: ConnectRouter = {
    handlers: router.handlers,
    service: (service, implementation, options) => {
      const handlers = service.methods.flatMap((method) => {
        const handler = (implementation as Record<string, Handler | undefined>)[method.localName];
        return handler === undefined ? [] : [[method.localName, wrap(method, handler)] as const];
      });
      router.service(service, Object.fromEntries(handlers) as typeof implementation, options);
      return outer;
    },
    rpc: (method, implementation, options) => {
      router.rpc(method, wrap(method, implementation as Handler) as typeof implementation, options);
      return outer;
    },
  };
  return outer;
}
