import { create } from '@bufbuild/protobuf';
import type { Zxid } from '@zkl/consensus';
import { AttachResponseSchema, type AttachResponse, type ResponseHeader } from '@zkl/protocol';
import { ERROR_CODES } from '@zkl/wire';
import { errorDetail } from './connect-error.ts';
import type { Failure } from '../../base/errors/request-failure.ts';
import { STREAM_LAYOUT } from '../../coordination/stream/stream-attachment.ts';
import type { StreamWelcome } from '../../coordination/stream/stream-output.ts';

/** The server state that the welcome and goodbye messages of a session stream report. */
export interface AttachContext {
  readonly header: (zxid: Zxid) => ResponseHeader;
  readonly leaderId: () => number;
  /** The cluster's current size limit for a znode's value. */
  readonly valueBytesMax: number;
  readonly writeBytesMax: number;
}

/** Builds the first message that the server sends on a session stream. */
export function welcomeMessage(context: AttachContext, zxid: Zxid, fields: StreamWelcome): AttachResponse {
  const { header, valueBytesMax, writeBytesMax } = context;
  const bounds = { valueBytesMax, writeBytesMax };
  return create(AttachResponseSchema, {
    welcome: { header: header(zxid), ...fields, layout: STREAM_LAYOUT, ...bounds },
  });
}

/** Builds the last message of a session stream that the server closes, which gives the reason. */
export function goodbyeMessage(context: AttachContext, failure: Failure): AttachResponse {
  const goodbye = errorDetail(failure, context.leaderId());
  // The specific message is more useful as a hint than the error code's generic one.
  goodbye.hint = failure.message ?? ERROR_CODES[failure.code].hint;
  return create(AttachResponseSchema, { goodbye });
}
