import type { ServiceImpl } from '@connectrpc/connect';
import {
  AuthService,
  BackupService,
  ClusterService,
  grpcHealthV1,
  HistoryService,
  InspectService,
  LockService,
  RegisterService,
  SessionService,
  WatchService,
  ZnodeService,
} from '@zkl/protocol';
import type { OpenStream } from '../rpc/rpc-stream.ts';
import { isDiscardedRead, LOADING } from '../../base/errors/snapshot-still-loading.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { wrapped, type Router, type WrapHandler } from '../rpc/wrapped-router.ts';
import { authService } from './auth-service.ts';
import { backupService, type BackupServiceDependencies } from './backup-service.ts';
import { statusToProto } from './cluster-service.ts';
import { healthService } from './health-service.ts';
import { addReflection } from './reflection/reflection-service.ts';
import { inspectService, type InspectDependencies } from './inspect-service.ts';
import { levelService } from './feature-level-service.ts';
import { lockService } from './lock-service.ts';
import { membersService } from './members-service.ts';
import { registerService } from './register-service.ts';
import { sessionService } from './session-service.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { throughConnect } from './connect-stream.ts';
import { historyService } from './history-service.ts';
import { znodeReads } from './znode-reads.ts';
import { znodeWrites } from './znode-writes.ts';

/** Sending an Exchange response in one piece costs a third of sending its messages separately. */
const COALESCE_MS = 5;

/** The handlers of the streaming methods, which all protocols share. */
export type StreamHandlers = Readonly<Record<'attach' | 'exchange' | 'watch', OpenStream>>;

/** Dependencies of all RPC services. */
export interface RoutesDependencies extends InspectDependencies, Pick<BackupServiceDependencies, 'backups'> {
  /**
   * Aborts open streams when the server stops. Passed only to services with streaming methods,
   * because Connect adds a listener to it for every call.
   */
  readonly shutdownSignal: AbortSignal;
}

/**
 * Registers all RPC services of the public API.
 *
 * The services in this directory translate between protobuf messages and the `coordination` layer,
 * which knows no transport. They validate a request, turn it into a command or a query, and turn
 * the result into a response. Every transport calls these same implementations.
 */
export function addServices(router: Router, dependencies: RoutesDependencies, handlers: StreamHandlers): void {
  const { unary, replica, shutdownSignal, coordination, options } = dependencies;
  const { toucher, streams } = coordination;
  router.service(ZnodeService, { ...znodeWrites(unary), ...znodeReads(unary) });
  router.service(HistoryService, historyService(unary, replica));
  router.service(RegisterService, registerService(unary));
  const { reportWaits, ...inspect } = inspectService(dependencies);
  const session: ServiceImpl<typeof SessionService> = {
    ...sessionService(unary, toucher),
    reportWaits,
    attach: (requests, context) => throughConnect(handlers.attach, requests, context),
    exchange: (request, context) => {
      // Ask proxies such as nginx not to buffer the response, which would delay watch events.
      context.responseHeader.set('x-accel-buffering', 'no');
      return throughConnect(handlers.exchange, [request], context, request.stay ? 0 : COALESCE_MS);
    },
  };
  router.service(SessionService, session, { shutdownSignal });
  const multiStep = wrapped(router, retryableAfterDiscard(unary));
  multiStep.service(LockService, lockService(unary, { ...streams, requestTimeoutMs: options.timing.requestTimeoutMs }));
  router.service(
    WatchService,
    { watch: (request, context) => throughConnect(handlers.watch, [request], context) },
    { shutdownSignal },
  );
  router.service(ClusterService, {
    // Status reports this server's view, so it needs no quorum.
    status: () => statusToProto(dependencies.status()),
    ...membersService(dependencies),
    ...levelService(dependencies),
  });
  multiStep.service(InspectService, inspect);
  router.service(BackupService, backupService({ ...dependencies, node: replica.node }));
  router.service(
    AuthService,
    authService(() => dependencies.status().policy),
  );
  const needQuorum = [ZnodeService, HistoryService, RegisterService, SessionService, LockService, BackupService];
  const health = healthService(replica.view, {
    withQuorum: needQuorum.map(({ typeName }) => typeName),
    withGrace: [WatchService.typeName],
    always: [ClusterService.typeName, InspectService.typeName],
  });
  router.service(grpcHealthV1.Health, health, { shutdownSignal });
  if (options.reflection) {
    const others = [WatchService, ClusterService, InspectService, AuthService, grpcHealthV1.Health];
    addReflection(router, [...needQuorum, ...others], { shutdownSignal });
  }
}

/** For unary calls that read znodes in several steps, between which a load can discard them. */
function retryableAfterDiscard(unary: UnaryRequests): WrapHandler {
  return (_method, handler) => async (request, context) => {
    try {
      return await handler(request, context);
    } catch (error) {
      throw isDiscardedRead(error) ? toConnectError(LOADING, unary.leaderId) : error;
    }
  };
}
