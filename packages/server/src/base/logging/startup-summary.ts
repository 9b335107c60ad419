import { escapeControls } from '../escape-controls.ts';
import type { LogLine } from './pretty-stream.ts';

/** The fields of the event `listening`. */
interface Listening extends LogLine {
  readonly address: string;
  readonly consoleUrl?: string;
  readonly dataFolder: string;
  readonly fresh: boolean;
  readonly tls: string;
  readonly caFile?: string;
  readonly members: number;
  readonly version: string;
}

const INFO = 30;
/** What every start of a single server logs before it serves. */
const EVERY_START = ['looking', 'leading', 'level_raised'];
/** On a new data directory, these say nothing either. On an old one, they announce an upgrade. */
const FIRST_START = ['history', 'level_prepared', 'level_raised'];

/**
 * Replaces the routine log lines of a single server's start by at most three plain ones, for a
 * person at a terminal. It replaces each event at most once, and never a warning.
 */
export class StartupSummary {
  /** Set from the event `listening` until the server serves. */
  #listening: Listening | undefined;
  #routine = new Set<string | undefined>();

  /** Returns the text to print instead of the line, or undefined to print the line. */
  replace(line: LogLine): string | undefined {
    if (line.level !== INFO) return undefined;
    const listening = this.#listening;
    if (line.event === 'listening' && line['members'] === 1) return this.#onListening(line as Listening);
    // A server that follows is joining a cluster, and its log says how that goes.
    if (line.event === 'following') [this.#listening, this.#routine] = [undefined, new Set()];
    if (line.event !== 'serving' || listening === undefined) return this.#routine.delete(line.event) ? '' : undefined;
    this.#listening = undefined;
    if (!listening.fresh) this.#routine.clear();
    return toText([`Now serving. To connect, set ${variablesOf(listening)}`]);
  }

  #onListening(listening: Listening): string {
    const { version, address, dataFolder, fresh, consoleUrl } = listening;
    this.#listening = listening;
    this.#routine = new Set([...EVERY_START, ...(fresh ? FIRST_START : [])]);
    return toText([
      `zkl ${version} is listening on ${address}, with ${fresh ? 'new' : 'its'} data in ${dataFolder}`,
      ...(consoleUrl === undefined ? [] : [`Web console: ${consoleUrl}`]),
    ]);
  }
}

/** The environment variables with which the SDK and `zkl` reach the server from this machine. */
function variablesOf({ address, consoleUrl, tls, caFile }: Listening): string {
  const local = address.replace(/^(?:0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
  if (caFile !== undefined) return `ZKL_ENDPOINTS=${local} and ZKL_CA_FILE=${caFile}`;
  if (tls !== 'required') return `ZKL_ENDPOINTS=${local}`;
  // Unlike the address, the URL has the host name, for which the certificate is probably made.
  const endpoint = consoleUrl?.replace(/\/console\/$/, '') ?? `https://${local}`;
  return `ZKL_ENDPOINTS=${endpoint}, and ZKL_CA_FILE for a private CA`;
}

function toText(lines: readonly string[]): string {
  return lines.map((line) => `${escapeControls(line)}\n`).join('');
}
