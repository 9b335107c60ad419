import { create, fromBinary, toBinary, type DescMessage, type DescMethod, type MessageShape } from '@bufbuild/protobuf';
import { Code, ConnectError, type Transport } from '@connectrpc/connect';
import { AuthService, ErrorDetailSchema } from '@zkl/protocol';
import { CALL_MAGIC, encodeCallStart, encodeClose, encodeSelect } from '@zkl/wire';
import { messageFrame, pathOf, RawClient } from '../server/raw-client.ts';
import type { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';

/**
 * Wraps a direct connection as a Connect transport, so that one test covers all protocols. It sends
 * the token first, without waiting for the response.
 */
export function frameTransport(
  cleanup: Cleanup,
  port: number,
  token?: string,
): Transport & { readonly raw: RawClient } {
  const raw = new RawClient(port, cleanup);
  raw.socket.setNoDelay();
  let lastId = 1;
  raw.say(CALL_MAGIC, ...(token === undefined ? [] : raw.call(lastId, AuthService.method.authenticate, { token })));
  const frontOf = ({ parent }: DescMethod) => ({ service: parent, header: new Headers(), trailer: new Headers() });
  return {
    raw,
    unary: async (method, _signal, _timeoutMs, _header, input) => {
      const id = ++lastId;
      raw.say(...raw.call(id, method, input));
      const { value } = await answers(raw, id, method.output).next();
      return { ...frontOf(method), method, stream: false, message: value! };
    },
    stream: (method, signal, _timeoutMs, _header, input) => {
      const id = ++lastId;
      raw.say(encodeCallStart({ id, timeoutMs: undefined, path: pathOf(method) }));
      signal?.addEventListener('abort', () => raw.say(encodeClose(id, true)));
      void (async () => {
        for await (const request of input) {
          raw.say(encodeSelect(id), messageFrame(toBinary(method.input, create(method.input, request))));
        }
        raw.say(encodeClose(id, false));
      })();
      return Promise.resolve({ ...frontOf(method), method, stream: true, message: answers(raw, id, method.output) });
    },
  };
}

async function* answers<O extends DescMessage>(
  raw: RawClient,
  id: number,
  schema: O,
): AsyncGenerator<MessageShape<O>, undefined> {
  const isOwn = (one: { readonly id: number }): boolean => one.id === id;
  for (let at = 0; ; at++) {
    const next = await until('an answer', () => raw.messages.filter(isOwn)[at] ?? raw.ends.find(isOwn) ?? raw.closed);
    if (next === true) throw new ConnectError('the connection has ended', Code.Aborted);
    if ('bytes' in next) yield fromBinary(schema, next.bytes);
    else if (next.refusal === undefined) return;
    else {
      const value = fromBinary(ErrorDetailSchema, next.refusal.detail);
      value.code ||= next.refusal.code;
      throw new ConnectError(next.refusal.message, Code.Unknown, undefined, [{ desc: ErrorDetailSchema, value }]);
    }
  }
}
