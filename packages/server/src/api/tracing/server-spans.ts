import type { DescMethod } from '@bufbuild/protobuf';
import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect';
import { formatZxid } from '@zkl/consensus';
import { ErrorDetailSchema, type ResponseHeader } from '@zkl/protocol';
import { failSpan, quietly, type Telemetry, type TelemetrySpan } from '@zkl/wire';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { shownPath } from '../../base/errors/request-failure.ts';
import { headerOf, RpcCall } from '../rpc/call-context-values.ts';
import type { WrapHandler } from '../rpc/wrapped-router.ts';
import { zxidFromBigint } from '../../base/zxid-codec.ts';
import { parseTraceparent } from './traceparent.ts';

/**
 * The statuses that mark a span as failed. Any other error, such as a missing znode, is a correct
 * response of a healthy server.
 */
const FAULTS: ReadonlySet<Code> = new Set([
  Code.Unknown,
  Code.DeadlineExceeded,
  Code.Unimplemented,
  Code.Internal,
  Code.Unavailable,
  Code.DataLoss,
]);

/**
 * Creates the middleware that records an OpenTelemetry span for each unary call of zkl's own
 * services, or returns undefined without a tracer.
 *
 * Clients that use plain gRPC or HTTP have no zkl SDK to trace their calls. A server span, linked
 * to the caller's `traceparent` header, makes these calls visible in their traces.
 */
export async function serverSpans(
  { serverId, clusterId }: ServerOptions,
  { tracer, paths }: Telemetry,
): Promise<WrapHandler | undefined> {
  if (tracer === undefined) return undefined;
  const { createTraceState, ROOT_CONTEXT, SpanKind, trace } = await import('@opentelemetry/api');
  // Never use the active context as the parent: it is the one in which the server was started, not
  // the request's.
  const parentOf = (context: HandlerContext): unknown => {
    const parent = parseTraceparent(headerOf(context, 'traceparent'));
    if (parent === undefined) return ROOT_CONTEXT;
    const traceState = createTraceState(headerOf(context, 'tracestate'));
    return trace.setSpanContext(ROOT_CONTEXT, { ...parent, traceState, isRemote: true });
  };
  const start = (method: DescMethod, request: unknown, context: HandlerContext): TelemetrySpan | undefined => {
    const service = method.parent.typeName;
    const span = tracer.startSpan(`${service}/${method.name}`, { kind: SpanKind.SERVER }, parentOf(context));
    if (!span.isRecording()) return undefined;
    const { path } = request as { path?: string };
    const isGrpc = headerOf(context, 'content-type').startsWith('application/grpc');
    span.setAttributes({
      'rpc.system.name': isGrpc ? 'grpc' : 'connectrpc',
      'rpc.method': method.name,
      'zkl.cluster.id': clusterId,
      'zkl.server.id': serverId,
      'zkl.path': paths === true && path !== undefined ? shownPath(path) : undefined,
    });
    return span;
  };
  return (method, handler) => {
    if (method.methodKind !== 'unary' || !method.parent.typeName.startsWith('zkl.')) return handler;
    return (request, context) => {
      // Direct connections get no server span: they carry no trace headers, and the SDK records its
      // own spans.
      const isDirect = context instanceof RpcCall && context.isDirect;
      const span = isDirect ? undefined : quietly(() => start(method, request, context));
      return span === undefined ? handler(request, context) : within(span, () => handler(request, context));
    };
  };
}

async function within(span: TelemetrySpan, serve: () => unknown): Promise<unknown> {
  try {
    const reply = await serve();
    quietly(() => end(span, 'OK', (reply as { header?: ResponseHeader }).header?.zxid));
    return reply;
  } catch (error) {
    quietly(() => {
      const failure = ConnectError.from(error);
      const [detail] = failure.findDetails(ErrorDetailSchema);
      const code = detail?.code ?? 'SYSTEM_ERROR';
      if (FAULTS.has(failure.code)) failSpan(span, code);
      end(span, code, detail?.zxid);
    });
    throw error;
  }
}

function end(span: TelemetrySpan, code: string, zxid = 0n): void {
  span.setAttributes({ 'zkl.code': code, 'zkl.zxid': zxid === 0n ? undefined : formatZxid(zxidFromBigint(zxid)) });
  span.end();
}
