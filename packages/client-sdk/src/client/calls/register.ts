import { encodeData } from '../../engine/codec/znode-data.ts';
import { toRegisterGuessResult, toRegisterReadResult, toRegisterWriteResult } from '../../engine/codec/results.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import { badArguments, describeValue } from '../../base/options/validate.ts';
import { promiseTry } from '../../base/promises/promise-try.ts';
import { checkArguments, checkCallOptions } from '../../base/options/call-arguments.ts';
import type { Caller } from '../../engine/caller.ts';
import type { ReadCallOptions } from '../../base/api/call-options.ts';
import type { RegisterApi } from '../api/client.ts';
import { READ_OPTION_NAMES } from '../../base/options/read-options.ts';
import type { RegisterGuessResult, RegisterReadResult, RegisterWriteResult } from '../../base/api/results.ts';

/** The register's path, for error messages. */
const REGISTER_PATH = '/zkl/register';

/** {@link RegisterApi} */
export class Register implements RegisterApi {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  write(value: Uint8Array | string, options: CallOptions = {}, extra?: unknown): Promise<RegisterWriteResult> {
    return promiseTry(() => {
      checkArguments('write(value, options)', options, extra);
      checkCallOptions('register.write', options, []);
      const bytes = this.#encode(value);
      const command = { kind: 'registerWrite', value: bytes } as const;
      return this.#caller.write(command, REGISTER_PATH, bytes.byteLength, toRegisterWriteResult, options);
    });
  }

  read(options: ReadCallOptions = {}, extra?: unknown): Promise<RegisterReadResult> {
    return promiseTry(() => {
      checkArguments('read(options)', options, extra);
      checkCallOptions('register.read', options, READ_OPTION_NAMES);
      return this.#caller.read({ kind: 'register' }, REGISTER_PATH, toRegisterReadResult, options);
    });
  }

  guess(value: Uint8Array | string, options: CallOptions = {}, extra?: unknown): Promise<RegisterGuessResult> {
    return promiseTry(() => {
      checkArguments('guess(value, options)', options, extra);
      checkCallOptions('register.guess', options, []);
      const bytes = this.#encode(value);
      const command = { kind: 'registerGuess', value: bytes } as const;
      return this.#caller.write(command, REGISTER_PATH, bytes.byteLength, toRegisterGuessResult, options);
    });
  }

  #encode(value: Uint8Array | string): Uint8Array {
    const bytes = encodeData(value ?? null, this.#caller.clusterAccess.options.messageBytesMax, REGISTER_PATH);
    if (bytes === undefined)
      throw badArguments(`Invalid value: ${describeValue(value)}`, 'Pass a string or a Uint8Array');
    return bytes;
  }
}
