import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { repeat } from '../app-shell/poll-while-visible.ts';
import { isWithin } from '../znode-paths.ts';
import { NAMES_MAX } from './child-name-range.ts';
import { TreeModel } from './tree-model.ts';
import { watchChanges } from './watch-changes.ts';

/** The pause before a list is loaded again after a gap or an error. */
const RELOAD_MS = 1_000;

/** The znodes that were expanded when the user left the page. */
let lastExpanded: readonly string[] = [];

/** The model of the tree, and a number that increases when its rows change. */
export function useTreeModel(roots: readonly string[]): readonly [TreeModel, number] {
  const [revision, setRevision] = useState(0);
  const model = useMemo(
    () =>
      new TreeModel(roots, {
        repeat: (step) => repeat(step, RELOAD_MS),
        watch: watchChanges,
        namesMax: NAMES_MAX,
        onChange: () => setRevision((previous) => previous + 1),
      }),
    [roots.join('\n')],
  );
  useLayoutEffect(() => {
    for (const path of [...roots, ...lastExpanded]) if (roots.some((root) => isWithin(path, root))) model.expand(path);
    return () => {
      lastExpanded = [...model.lists.keys()];
      model.collapse('/');
    };
  }, [model]);
  return [model, revision];
}
