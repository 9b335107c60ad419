import type { Message } from '@bufbuild/protobuf';
import type { ConnectError } from '@connectrpc/connect';
import type { RpcCall } from '../rpc/call-context-values.ts';
import { decodeRequest } from '../rpc/request-decoding-limits.ts';
import type { RpcStream } from '../rpc/rpc-stream.ts';
import { frameOf } from './grpc-body.ts';
import { notOneRequest } from './trailers.ts';

/**
 * Serves a streaming method that is written as an async generator, as Connect's router expects:
 * health checks and reflection. Resolves when the responses end or the call closes.
 *
 * @param respond - Gets the request, or the requests of a bidirectional stream.
 */
export async function serveGenerator(
  rpc: RpcStream,
  { method, signal }: RpcCall,
  shutdown: AbortSignal | undefined,
  respond: (input: Message | AsyncIterable<Message>) => AsyncIterable<Uint8Array>,
): Promise<void> {
  let received: Uint8Array | undefined;
  let hasInputEnded = false;
  let wake = (): void => undefined;
  const until = async (isDone: () => boolean): Promise<void> => {
    while (!isDone() && !signal.aborted) await new Promise<void>((resolve) => (wake = resolve));
    signal.throwIfAborted();
  };
  const onShutdown = (): void => rpc.end(shutdown?.reason as ConnectError);
  shutdown?.addEventListener('abort', onShutdown);
  rpc.open({
    onMessage: (message) => {
      received = message;
      rpc.pause();
      wake();
    },
    onEnd: () => {
      hasInputEnded = true;
      wake();
    },
    onWritable: () => wake(),
    onClose: () => {
      shutdown?.removeEventListener('abort', onShutdown);
      wake();
    },
  });
  if (shutdown?.aborted === true) return onShutdown();
  async function* requests(): AsyncGenerator<Message, void> {
    for (;;) {
      await until(() => received !== undefined || hasInputEnded);
      if (received === undefined) return;
      const request = decodeRequest(method.input, received);
      received = undefined;
      rpc.resume();
      yield request;
    }
  }
  for await (const response of respond(method.methodKind === 'bidi_streaming' ? requests() : await only(requests()))) {
    rpc.send(frameOf(response));
    await until(() => rpc.writable);
  }
}

async function only(requests: AsyncGenerator<Message, void>): Promise<Message> {
  const first = await requests.next();
  if (first.done === true || (await requests.next()).done !== true) throw notOneRequest();
  return first.value;
}
