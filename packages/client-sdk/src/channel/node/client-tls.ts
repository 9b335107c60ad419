import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { createSecureContext, type ConnectionOptions, type SecureContext } from 'node:tls';
import { takeFromQuery } from '../../options/connection-string.js';
import { withoutService } from '../../cluster/service-name.js';
import { badArguments, onlyKnown, show } from '../../options/validate.js';

/** How a client proves servers, and itself; the files are PEM. */
export interface TlsOptions {
  /** The authorities that vouch for servers. Default: those that Node.js knows. */
  readonly caFile?: string | undefined;
  /** The certificate of this client, for servers that ask for one; with its `keyFile`. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  /**
   * The name that the certificates of servers must have. Default: the host of the address. For
   * tunnels.
   */
  readonly serverName?: string | undefined;
}

const NAMES = ['caFile', 'certFile', 'keyFile', 'serverName'] as const satisfies readonly (keyof TlsOptions)[];

/**
 * The TLS of a client's connections. The files are read again for each, so that renewed ones count.
 */
export class ClientTls {
  readonly #options: TlsOptions;
  /** Made anew only when a file has changed: that takes some milliseconds. */
  #context: { readonly content: string; readonly context: SecureContext } | undefined;

  /** @throws {@link BadArgumentsError} when the options make no sense, or a file cannot be used. */
  constructor(options: TlsOptions) {
    this.#options = options;
    if (options.caFile !== undefined || options.certFile !== undefined) this.#read();
  }

  /** For a connection to this host. DNS is not believed: a cluster's name is what counts. */
  to(host: string): ConnectionOptions {
    const name = this.#options.serverName ?? withoutService(host);
    // An address is no name to ask for. The check stays on, whatever the environment says.
    return {
      secureContext: this.#present(),
      servername: isIP(name) === 0 ? name : '',
      host: name,
      rejectUnauthorized: true,
    };
  }

  /**
   * A certificate and its key are renewed one after the other: until both are, the old ones count.
   */
  #present(): SecureContext {
    try {
      return this.#read();
    } catch (error) {
      if (this.#context === undefined) throw error;
      return this.#context.context;
    }
  }

  #read(): SecureContext {
    const [ca, cert, key] = (['caFile', 'certFile', 'keyFile'] as const).map((name) => read(name, this.#options[name]));
    const content = [ca, cert, key].join('\n');
    if (this.#context?.content === content) return this.#context.context;
    try {
      const context = createSecureContext({ ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) });
      this.#context = { content, context };
      return context;
    } catch (error) {
      throw badArguments(
        `The certificates in the option tls cannot be used: ${(error as Error).message}`,
        'Check that the files are in PEM format and that the key matches the certificate',
      );
    }
  }
}

/** @throws {@link BadArgumentsError} */
export function toClientTls(given: unknown): ClientTls | undefined {
  if (given === undefined) return undefined;
  if (typeof given !== 'object' || given === null)
    throw badArguments(`Invalid tls: ${show(given)}`, 'Pass an object such as { caFile }');
  onlyKnown('tls', given, NAMES);
  const options = given as Record<string, unknown>;
  for (const name of NAMES) {
    const value = options[name];
    if (value !== undefined && (typeof value !== 'string' || value === '')) {
      throw badArguments(
        `Invalid tls.${name}: ${show(value)}`,
        `Pass ${name === 'serverName' ? 'a host name' : 'the path of a file'}`,
      );
    }
  }
  if ((options.certFile === undefined) !== (options.keyFile === undefined)) {
    throw badArguments('tls has only one of certFile and keyFile', 'Pass both or neither');
  }
  return new ClientTls(options);
}

function read(name: string, file: string | undefined): string {
  if (file === undefined) return '';
  try {
    // PEM is ASCII: without marks and zero bytes it is the same in UTF-8 and UTF-16.
    const text = readFileSync(file, 'latin1').replaceAll(/[^\n -~]/g, '');
    // Node.js takes an empty file for none, and would trust its own authorities.
    const kind = name === 'keyFile' ? 'PRIVATE KEY' : 'CERTIFICATE';
    const instead = text.includes('-----END ') ? ' (are certificate and key swapped?)' : '';
    if (!new RegExp(`-----END [A-Z0-9 ]*${kind}-----`).test(text))
      throw new Error(`${file} contains no PEM-encoded ${kind}${instead}`);
    return text;
  } catch (error) {
    throw badArguments(`tls.${name} cannot be read: ${(error as Error).message}`, 'Pass the path of a PEM file');
  }
}

/**
 * Takes the options of `tls` out of the query of a connection string: the rest is the same in
 * browsers, which have none of them.
 */
export function splitTls(text: string): { readonly rest: string; readonly tls: TlsOptions | undefined } {
  const { rest, taken } = takeFromQuery(text, NAMES);
  return { rest, tls: taken };
}
