import { create } from '@bufbuild/protobuf';
import { KeepAliveRequestSchema, type KeepAliveRequest } from '@zkl/protocol/lean';
import type { Hello } from './session-stream.ts';

/** The unary heartbeat of the hello's session, if it has one. */
export function keepAliveOf({ session, history }: Hello): KeepAliveRequest | undefined {
  return session && create(KeepAliveRequestSchema, { session, ...(history && { history }) });
}
