import type { ZnodeStateMachine } from '@zkl/state-machine';

const PAGE_JOBS_MAX = 5_000;
/** A page ends with the path that reaches this total length. */
const PAGE_CHARS_MAX = 250_000;
/** The jobs that one step of the scan finds. */
const STEP_JOBS_MAX = 500;

/**
 * The first wanted jobs after `cursor`, in the order of their paths. Each page takes a whole scan,
 * because the order of a scan differs between servers, and another one may get the next request.
 *
 * @param beforeStep - Yields to the event loop, and can end the scan by throwing.
 */
export async function listJobs(
  state: Pick<ZnodeStateMachine, 'scanJobs'>,
  cursor: string,
  isWanted: (path: string) => boolean,
  beforeStep: () => Promise<void>,
): Promise<{ readonly paths: string[]; readonly nextCursor: string }> {
  let paths: string[] = [];
  let nextCursor = '';
  const isInPage = (path: string): boolean => path > cursor && (nextCursor === '' || path < nextCursor);
  for (let position: number | undefined = 0; position !== undefined;) {
    await beforeStep();
    const step = state.scanJobs(position, STEP_JOBS_MAX);
    position = step.next;
    const found = step.paths.filter((path) => isInPage(path) && isWanted(path));
    if (found.length === 0) continue;
    // A job that is created again during the scan can be found twice.
    const sorted = [...new Set([...paths, ...found])].sort();
    paths = firstPageOf(sorted);
    if (paths.length < sorted.length) nextCursor = paths.at(-1)!;
  }
  return { paths, nextCursor };
}

function firstPageOf(paths: readonly string[]): string[] {
  const page: string[] = [];
  let chars = 0;
  for (const path of paths) {
    page.push(path);
    chars += path.length;
    if (page.length === PAGE_JOBS_MAX || chars >= PAGE_CHARS_MAX) break;
  }
  return page;
}
