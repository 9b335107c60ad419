/** The rule that keeps the directories of the server and of the client in their layers. */
import { posix } from 'node:path';
import { directoryLayers } from '../layers.mjs';
import { findImports } from './import-rules.ts';
import { isCode, isTest, type Finding, type SourceFile } from './repository.ts';

/**
 * Type imports count too. Tests are exempt, because they may drive a layer through a whole server.
 */
export function importsAgainstLayers(file: SourceFile): Finding[] {
  const { path } = file;
  const [root = '', name = ''] = /^packages\/([^/]+)\/src\//.exec(path) ?? [];
  const layers = directoryLayers[name];
  if (layers === undefined || !isCode(path) || isTest(path)) return [];
  const layerOf = (source: string): string => /^([^/]+)\//.exec(source.slice(root.length))?.[1] ?? '.';
  const own = layerOf(path);
  if (!layers.includes(own)) return [{ path, message: `${own}/ is not a layer: see tools/layers.mjs` }];
  return findImports(file)
    .filter(({ specifier }) => specifier.startsWith('.'))
    .flatMap(({ specifier, line }) => {
      const target = posix.join(posix.dirname(path), specifier);
      if (!target.startsWith(root) || layers.indexOf(layerOf(target)) <= layers.indexOf(own)) return [];
      return [{ path, line, message: `imports ${specifier} from a higher layer: see tools/layers.mjs` }];
    });
}
