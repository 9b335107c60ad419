import { create } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import { GuessResponseSchema, ReadResponseSchema, WriteResponseSchema, type RegisterService } from '@zkl/protocol';
import { QUERY_REGISTER } from '@zkl/wire';
import { QUERY_NEEDS } from '../../security/auth/required-rights.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { checked, valueFailure } from './request-checks.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';

/**
 * Implements RegisterService: a single replicated value that clients write, read, or compare with a
 * guess.
 */
export function registerService(unary: UnaryRequests): ServiceImpl<typeof RegisterService> {
  return {
    write: ({ value, writeId }, context) =>
      unary.write(
        context,
        checked([valueFailure(value, unary.valueBytesMax, undefined)], { kind: 'registerWrite', value }),
        writeId,
        (result, header) =>
          result.kind === 'registerWritten'
            ? create(WriteResponseSchema, { header, version: result.version })
            : undefined,
      ),
    guess: ({ value, writeId }, context) =>
      unary.write(
        context,
        checked([valueFailure(value, unary.valueBytesMax, undefined)], { kind: 'registerGuess', value }),
        writeId,
        (result, header) =>
          result.kind === 'guessed'
            ? create(GuessResponseSchema, {
                header,
                matched: result.matched,
                leaderId: result.leader,
                version: result.version,
              })
            : undefined,
      ),
    read: ({ read }, context) =>
      unary.read(context, read, (header, permit) => {
        const failure = permit?.check(QUERY_NEEDS.get(QUERY_REGISTER));
        if (failure !== undefined) return failure;
        const register = unary.state.register();
        return create(ReadResponseSchema, {
          header,
          value: register.value,
          version: register.version,
          mzxid: zxidToBigint(register.mzxid),
          guesses: BigInt(register.guesses),
          hits: BigInt(register.hits),
        });
      }),
  };
}
