/** Translates positions in the bundles of entry files, which Node.js does only with a flag. */
import { SourceMap, type SourceMapPayload } from 'node:module';
import { resolve } from 'node:path';

const bundles: { readonly map: string; readonly directory: string }[] = [];

/** Returns the name for the bundle's script, whose code must start in its second line. */
export const addSourceMap = (map: string, directory: string): string =>
  `zkl-entry-${bundles.push({ map, directory }) - 1}`;

export const withSourcePositions = (stack: string): string =>
  stack.replace(/zkl-entry-(\d+):(\d+):(\d+)/g, (position, number: string, line: string, column: string) => {
    const { map, directory } = bundles[Number(number)]!;
    const found = new SourceMap(JSON.parse(map) as SourceMapPayload).findEntry(Number(line) - 2, Number(column) - 1);
    if (!('originalSource' in found)) return position;
    return `${resolve(directory, found.originalSource)}:${found.originalLine + 1}:${found.originalColumn + 1}`;
  });
