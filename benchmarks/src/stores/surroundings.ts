import type { Cleanup } from '../cleanup.ts';
import type { Say } from '../compare/peers/packages.ts';

/** What stores and contestants are made with. */
export interface Surroundings {
  /** Everything that is started ends with it, the last first. */
  readonly cleanup: Cleanup;
  /** For data, on the disk that is measured. */
  readonly folder: string;
  readonly say: Say;
  readonly mayInstall: boolean;
}
