/** The rule that keeps the server's directories free of import cycles. */
import { posix } from 'node:path';
import { serverLayers } from '../layers.mjs';
import { findImports } from './import-rules.js';
import { isCode, isTest, type Finding, type SourceFile } from './repository.js';

const root = 'packages/server/src/';

function layerOf(path: string): string {
  const [first = '', ...rest] = path.slice(root.length).split('/');
  return rest.length === 0 ? '.' : first;
}

/**
 * Type imports count too. Tests are exempt, because they may drive a layer through a whole server.
 */
export function importsAgainstLayers(file: SourceFile): Finding[] {
  const { path } = file;
  if (!path.startsWith(root) || !isCode(path) || isTest(path)) return [];
  const own = layerOf(path);
  if (!serverLayers.includes(own)) return [{ path, message: `${own}/ is not a layer: see tools/layers.mjs` }];
  return findImports(file)
    .filter(({ specifier }) => specifier.startsWith('.'))
    .flatMap(({ specifier, line }) => {
      const target = posix.join(posix.dirname(path), specifier);
      if (!target.startsWith(root) || serverLayers.indexOf(layerOf(target)) <= serverLayers.indexOf(own)) return [];
      return [{ path, line, message: `imports ${specifier} from a higher layer: see tools/layers.mjs` }];
    });
}
