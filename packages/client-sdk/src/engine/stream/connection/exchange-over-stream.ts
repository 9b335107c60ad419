import { toBinary, type DescMethodBiDiStreaming } from '@bufbuild/protobuf';
import {
  AttachResponseSchema,
  ExchangeRequestSchema,
  SessionService,
  type AttachResponse,
  type ExchangeRequest,
} from '@zkl/protocol/lean';
import { decodeResponse } from '../../../transport/channel/call-results.ts';
import type { Channel, StreamEnd } from '../../../transport/channel/channel.ts';

/**
 * Sends an `Exchange` request as the only message of a bidirectional stream, for a channel without
 * `serverStream`. Returns a function that cancels it.
 */
export function exchangeOverStream(
  channel: Channel,
  request: ExchangeRequest,
  onResponse: (response: AttachResponse) => void,
  onEnd: (end: StreamEnd) => void,
): () => void {
  if (channel.openStream === undefined) {
    queueMicrotask(() => onEnd({ kind: 'unimplemented' }));
    return () => undefined;
  }
  const stream = channel.openStream(SessionService.method.exchange as unknown as DescMethodBiDiStreaming, {
    onMessage: (message) => {
      const response = decodeResponse(AttachResponseSchema, message);
      if (response.kind === 'answer') return onResponse(response.message);
      stream.close();
      return onEnd(response);
    },
    onDrain: () => undefined,
    onEnd,
  });
  stream.send(toBinary(ExchangeRequestSchema, request));
  stream.end?.();
  return () => stream.close();
}
