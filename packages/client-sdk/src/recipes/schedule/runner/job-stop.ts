import { graceMsOf } from '../../../base/options/close-options.ts';
import { diagnosticsOf } from '../../internal/internals-of.ts';

/** Why a job is stopping, if the application has closed it with a grace period of its own. */
export class JobStop extends Error {
  readonly graceMs: number;

  constructor(graceMs: number) {
    super('The job was closed');
    this.graceMs = graceMs;
  }
}

/** The abort reason for the argument of a job's `close`. @throws {@link BadArgumentsError} */
export function jobStopOf(client: object, options: unknown): JobStop | undefined {
  const graceMs = graceMsOf(options, diagnosticsOf(client));
  return graceMs === undefined ? undefined : new JobStop(graceMs);
}
