import type { DescMethod, DescService } from '@bufbuild/protobuf';
import type { ConnectError, HandlerContext, ServiceImpl } from '@connectrpc/connect';
import type { RpcCall } from './call-context-values.ts';

/** The part of Connect's router with which services are registered. */
export interface Router {
  service<S extends DescService>(
    service: S,
    implementation: Partial<ServiceImpl<S>>,
    options?: { readonly shutdownSignal: AbortSignal },
  ): void;
}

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
export function wrapped(router: Router, wrap: WrapHandler | undefined): Router {
  if (wrap === undefined) return router;
  return {
    service: (service, implementation, options) => {
      const handlers = service.methods.flatMap((method) => {
        const handler = (implementation as Record<string, Handler | undefined>)[method.localName];
        return handler === undefined ? [] : [[method.localName, wrap(method, handler)] as const];
      });
      router.service(service, Object.fromEntries(handlers) as typeof implementation, options);
    },
  };
}
