import { join } from 'node:path';
import ts from 'typescript';
import type { Manifest } from './manifests.ts';
import { ROOT } from './support.ts';

/** Type-checks the manifests as literals, because the models' validators accept unknown keys. */
export function mistakesIn(manifests: readonly Manifest[]): string[] {
  const file = join(ROOT, 'tests/deploy/literals.ts');
  const literals = manifests.map((one) => {
    const type = `import('kubernetes-models/${one.apiVersion}/${one.kind}').I${one.kind}`;
    return `(${JSON.stringify(one)}) satisfies ${type};`;
  });
  const options = { strict: true, module: ts.ModuleKind.NodeNext, lib: ['lib.es5.d.ts'], types: [] };
  const host = ts.createCompilerHost(options);
  host.readFile = (name) => (name === file ? literals.join('\n') : ts.sys.readFile(name));
  const program = ts.createProgram([file], options, host);
  const found = program.getSemanticDiagnostics(program.getSourceFile(file));
  return found.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
}
