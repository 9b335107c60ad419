import type { DescMethod } from '@bufbuild/protobuf';
import type { ConnectRouter, HandlerContext } from '@connectrpc/connect';
import { toConnectError } from '../errors/connect-error.js';
import { rejected } from '../request/failure.js';
import { permitOf } from '../rpc/rpc-call.js';

type Handler = (request: unknown, context: HandlerContext) => unknown;

/** A router that asks the table of needs before each call of whatever is added to it. */
export function guarded(router: ConnectRouter, { isActive }: { readonly isActive: boolean }): ConnectRouter {
  if (!isActive) return router;
  const outer: ConnectRouter = {
    handlers: router.handlers,
    service: (service, implementation, options) => {
      const handlers = service.methods.flatMap((method) => {
        const handler = (implementation as Record<string, Handler | undefined>)[method.localName];
        return handler === undefined ? [] : [[method.localName, guard(method, handler)] as const];
      });
      router.service(service, Object.fromEntries(handlers) as typeof implementation, options);
      return outer;
    },
    rpc: (method, implementation, options) => {
      router.rpc(method, guard(method, implementation as Handler) as typeof implementation, options);
      return outer;
    },
  };
  return outer;
}

function guard(method: DescMethod, handler: Handler): Handler {
  const path = `/${method.parent.typeName}/${method.name}`;
  return (request, context) => {
    const permit = permitOf(context);
    // A way in that brings no permit is closed.
    const failure = permit === undefined ? rejected('NO_AUTH') : permit.checkMethod(path);
    if (failure !== undefined) throw toConnectError(failure, 0);
    return handler(request, context);
  };
}
