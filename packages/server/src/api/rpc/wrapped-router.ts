import type { DescMethod } from '@bufbuild/protobuf';
import type { ConnectError, ConnectRouter, HandlerContext } from '@connectrpc/connect';
import type { RpcCall } from './call-context-values.js';

/** The implementation of one RPC method. */
export type Handler = (request: unknown, context: HandlerContext) => unknown;

/** Middleware: returns the handler to register in place of a method's own. */
export type WrapHandler = (method: DescMethod, handler: Handler) => Handler;

/**
 * Shows the middleware a call that was refused before its request was read, as a call with an empty
 * request that fails with `error`.
 */
export function reportRefusal(wrap: WrapHandler | undefined, call: RpcCall, error: ConnectError): void {
  const handler = wrap?.(call.method, () => Promise.reject(error));
  Promise.resolve(handler?.({}, call as unknown as HandlerContext)).catch(() => undefined);
}

/** Returns a router that applies the middleware `wrap` to every method added to it. */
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
