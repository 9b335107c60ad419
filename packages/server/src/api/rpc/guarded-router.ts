import type { DescMethod } from '@bufbuild/protobuf';
import { toConnectError } from './connect-error.ts';
import { rejected } from '../../base/errors/request-failure.ts';
import { permitOf } from './call-context-values.ts';
import { wrapped, type Handler, type Router } from './wrapped-router.ts';

/**
 * Returns a router that checks the caller's permission for the method (`METHOD_NEEDS`) before every
 * call of the services added to it.
 */
export function guarded(router: Router, { isActive }: { readonly isActive: boolean }): Router {
  return isActive ? wrapped(router, guard) : router;
}

function guard(method: DescMethod, handler: Handler): Handler {
  const path = `/${method.parent.typeName}/${method.name}`;
  return (request, context) => {
    const permit = permitOf(context);
    // Fail closed if a transport has not attached a permit to the call.
    const failure = permit === undefined ? rejected('NO_AUTH') : permit.checkMethod(path);
    if (failure !== undefined) throw toConnectError(failure, 0);
    return handler(request, context);
  };
}
