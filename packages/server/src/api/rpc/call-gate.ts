import type { IncomingHttpHeaders } from 'node:http2';
import type { ConnectError } from '@connectrpc/connect';
import type { ChargedSocket, ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import type { AccessControl } from '../../security/auth/access-control.ts';
import { authorizationOf } from '../../security/auth/bearer-tokens.ts';
import type { Permit } from '../../security/auth/permit.ts';
import type { RpcCall } from './call-context-values.ts';
import { chargeCall, STREAM_BYTES, type HttpCall } from './call-memory-accounting.ts';
import { toConnectError } from './connect-error.ts';
import { Decompressor } from './decompress.ts';
import type { PartialRequests } from './partial-requests.ts';
import { UngrantedCalls } from './unauthorized-call-limit.ts';
import { reportRefusal, type WrapHandler } from './wrapped-router.ts';

/** Options of `CallGate`. */
export interface CallGateOptions {
  readonly accessControl: AccessControl;
  /** The tracing middleware, for refused calls. All others reach it through their services. */
  readonly spans: WrapHandler | undefined;
  readonly partialRequests: PartialRequests;
  /** Size limit of one request message, in bytes. */
  readonly readMaxBytes: number;
  /** Limit on the memory that the running calls of one caller gain by decompression, in bytes. */
  readonly expandedBytesMax: number;
}

/** A call that is charged to its owner until it closes. */
export interface AdmittedCall {
  readonly holding: ConnectionCharges;
  /** Call it once, before the body is read. Returns the error if the call is refused. */
  readonly authorize: () => ConnectError | undefined;
}

/** The checks and limits that an HTTP call passes before its service, in either engine. */
export class CallGate {
  readonly options: CallGateOptions;
  readonly ungrantedCalls: UngrantedCalls = new UngrantedCalls();
  readonly #decompressors = new WeakMap<object, Decompressor>();

  constructor(options: CallGateOptions) {
    this.options = options;
  }

  /**
   * Identifies the caller, and calls `serve`: at once, unless a JWT's signature must be verified.
   * Skips a call that closes meanwhile, because nothing would release its later charges.
   */
  identify(
    call: HttpCall,
    socket: ChargedSocket,
    headers: IncomingHttpHeaders,
    serve: (permit: Permit | undefined) => void,
  ): void {
    const { accessControl } = this.options;
    if (!accessControl.isActive) return serve(undefined);
    const proceed = (permit: Permit): void => {
      if (this.ungrantedCalls.addIfStranger(call, permit)) serve(permit);
    };
    const permit = accessControl.ofRequest(socket, authorizationOf(headers));
    if (!(permit instanceof Promise)) return proceed(permit);
    const { holding } = chargeCall(call, socket, undefined, { bytes: STREAM_BYTES, isStream: false });
    let isClosed = false;
    call.on('close', () => (isClosed = true));
    void permit.then((verified) => {
      holding.end();
      if (!isClosed) proceed(verified);
    });
  }

  /** @param bytes - The heap that the call takes in its engine. */
  admit(call: HttpCall, socket: ChargedSocket, path: string, context: RpcCall, bytes: number): AdmittedCall {
    const { permit, method } = context;
    const charged = chargeCall(call, socket, permit, { bytes, isStream: method.methodKind !== 'unary' });
    const authorize = (): ConnectError | undefined => {
      const failure = permit?.checkBeforeBody(path) ?? charged.failure;
      const refusal = failure && toConnectError(failure, 0);
      if (refusal !== undefined) reportRefusal(this.options.spans, context, refusal);
      return refusal;
    };
    return { holding: charged.holding, authorize };
  }

  /** Each caller has its own, so that none can delay or throttle the others. */
  decompressorOf(permit: Permit | undefined): Decompressor {
    const caller = permit?.identity.caller ?? this;
    return this.#decompressors.getOrInsertComputed(caller, () => new Decompressor(this.options.expandedBytesMax));
  }
}
