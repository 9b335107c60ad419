/** The rule on import cycles between directories. Oxlint reports those between files. */
import { posix } from 'node:path';
import { isCode, isTest, type Finding, type SourceFile } from './repository.ts';

const IMPORT = /^(?:import|export)\s(?:[^'"]*?\sfrom\s)?'(\.{1,2}\/[^']+)'/gm;

/**
 * One finding for each group of sibling directories of a package that import each other. A
 * directory includes its subdirectories. Files beside the directories belong to none of them: they
 * hold what the directories share, or wire them together.
 */
export function directoryCycleFindings(files: readonly SourceFile[]): Finding[] {
  const sources = files.filter(({ path }) => /^packages\/[^/]+\/src\//.test(path) && isCode(path) && !isTest(path));
  const paths = new Set(sources.map(({ path }) => path));
  const imports = new Map<string, string[]>();
  for (const { path, text } of sources) {
    for (const target of importsOf(path, text, paths)) {
      const [from, to] = [path.split('/'), target.split('/')];
      const depth = from.findIndex((name, at) => name !== to[at]) + 1;
      if (depth === from.length || depth === to.length) continue;
      const directory = from.slice(0, depth).join('/');
      imports.set(directory, [...(imports.get(directory) ?? []), to.slice(0, depth).join('/')]);
    }
  }
  return strongComponents(imports)
    .filter((cycle) => cycle.length > 1)
    .map(([path = '', ...others]) => ({
      path,
      message: `is in an import cycle with ${others.join(', ')}: move what they share to a lower directory`,
    }));
}

function importsOf(path: string, text: string, paths: ReadonlySet<string>): string[] {
  return [...text.matchAll(IMPORT)].flatMap(([, name]) => {
    const target = posix.join(posix.dirname(path), name!);
    return paths.has(target) ? [target] : [];
  });
}

/** Tarjan's algorithm. Each component is in the order of its names. */
function strongComponents(edges: ReadonlyMap<string, readonly string[]>): string[][] {
  const order = new Map<string, number>();
  const lowest = new Map<string, number>();
  const open: string[] = [];
  const isOpen = new Set<string>();
  const components: string[][] = [];
  const visit = (node: string): void => {
    order.set(node, order.size);
    lowest.set(node, order.get(node)!);
    open.push(node);
    isOpen.add(node);
    for (const next of edges.get(node) ?? []) {
      if (!order.has(next)) visit(next);
      else if (!isOpen.has(next)) continue;
      lowest.set(node, Math.min(lowest.get(node)!, lowest.get(next)!));
    }
    if (lowest.get(node) !== order.get(node)) return;
    const component = open.splice(open.indexOf(node));
    for (const member of component) isOpen.delete(member);
    components.push(component.sort());
  };
  for (const node of edges.keys()) if (!order.has(node)) visit(node);
  return components;
}
