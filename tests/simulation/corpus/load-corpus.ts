/**
 * Small services with one bug each. Targeted seeds were developed with those in `tuned`. Those in
 * `untuned` were written without sight of the method: move one if you tune the method on it.
 */
import '@zkl/testing/simulation';
import { readdirSync } from 'node:fs';
import type { Scenario, SimulateOptions } from '@zkl/testing/simulation';

export interface Program {
  /** Such as `tuned/job-stays-running`. */
  readonly name: string;
  readonly scenario: (isFixed: boolean) => Scenario;
  readonly options?: SimulateOptions;
}

export async function loadCorpus(): Promise<Program[]> {
  const files = readdirSync(import.meta.dirname, { recursive: true, encoding: 'utf8' });
  const programs: Program[] = [];
  for (const file of files.filter((path) => /tuned.+\.ts$/.test(path)).sort()) {
    const exported = (await import(`${import.meta.dirname}/${file}`)) as Omit<Program, 'name'>;
    programs.push({ ...exported, name: file.replace('.ts', '') });
  }
  return programs;
}
