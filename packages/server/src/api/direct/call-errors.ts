import { toBinary } from '@bufbuild/protobuf';
import { ErrorDetailSchema } from '@zkl/protocol';
import type { CallRefusal } from '@zkl/wire';
import { rejected } from '../../base/errors/request-failure.ts';
import type { refusalOf } from '../rpc/rpc-call-dispatch.ts';

const NONE = new Uint8Array(0);

/** The error for a call of a method that the server does not have. */
export const UNIMPLEMENTED: CallRefusal = { code: 'unimplemented', message: '', detail: NONE };

/** The error for a call that starts after the server has begun to drain its connection. */
export const DRAINING = rejected('SHUTTING_DOWN', {
  message: 'This connection is closing: send the request on another one.',
});

/** Converts a call's error to the form that the direct protocol's end frame carries. */
export function refusalIn({ code, message, detail }: ReturnType<typeof refusalOf>): CallRefusal {
  return { code, message, detail: detail === undefined ? NONE : toBinary(ErrorDetailSchema, detail) };
}
