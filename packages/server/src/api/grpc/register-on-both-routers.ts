import type { ConnectRouter } from '@connectrpc/connect';
import type { GrpcFastPath } from './grpc-fast-path.js';

/** Returns a router that registers each service both with Connect and with the gRPC fast path. */
export function addToBoth(router: ConnectRouter, rpc: GrpcFastPath): ConnectRouter {
  const both: ConnectRouter = {
    handlers: router.handlers,
    service: (service, implementation, options) => {
      router.service(service, implementation, options);
      rpc.add(service, implementation);
      return both;
    },
    rpc: (method, implementation, options) => {
      router.rpc(method, implementation, options);
      return both;
    },
  };
  return both;
}
