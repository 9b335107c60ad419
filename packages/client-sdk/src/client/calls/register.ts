import { encodeData } from '../../engine/codec/znode-data.js';
import { toRegisterGuessResult, toRegisterReadResult, toRegisterWriteResult } from '../../engine/codec/results.js';
import type { CallOptions } from '../../base/api/call-options.js';
import { badArguments, describeValue } from '../../base/options/validate.js';
import { promiseTry } from '../../base/promises/promise-try.js';
import { checkArguments, checkCallOptions } from '../../base/options/call-arguments.js';
import type { Caller } from '../../engine/caller.js';
import type { ReadCallOptions } from '../../base/api/call-options.js';
import type { RegisterApi } from '../api/client.js';
import { READ_OPTION_NAMES } from '../../base/options/read-options.js';
import type { RegisterGuessResult, RegisterReadResult, RegisterWriteResult } from '../../base/api/results.js';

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
