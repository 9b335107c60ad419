import { graceMsOf } from '../../../base/options/close-options.js';

/** Why a job is stopping, if the application has closed it with a grace period of its own. */
export class JobStop extends Error {
  readonly graceMs: number;

  constructor(graceMs: number) {
    super('The job was closed');
    this.graceMs = graceMs;
  }
}

/** The abort reason for the arguments of a job's `close`. @throws {@link BadArgumentsError} */
export function jobStopOf(options: unknown, extra: unknown): JobStop | undefined {
  const graceMs = graceMsOf(options, extra);
  return graceMs === undefined ? undefined : new JobStop(graceMs);
}
