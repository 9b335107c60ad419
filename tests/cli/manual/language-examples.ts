import { spawnSync } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import type { Cleanup } from '../../support/cleanup.ts';
import { Project, readPage, ROOT } from './follow-page.ts';

export const hasTools =
  spawnSync('sh', ['-c', 'command -v grpc_python_plugin && command -v protoc-gen-go-grpc']).status === 0;

/**
 * Follows docs/other-languages.md and the READMEs of the Python and Go examples in one project,
 * with Debian's libraries. Those for Go work only in GOPATH mode.
 */
export async function buildExamples(cleanup: Cleanup): Promise<Project> {
  const project = await Project.create(cleanup, 'src/example.com/app');
  await project.addProgram('python3', 'exec /usr/bin/python3 "$@"');
  await project.run(`export GOPATH=${join(project.directory, '../../..')}:/usr/share/gocode`);
  for (const setting of ['GO111MODULE=off', 'CGO_ENABLED=0']) await project.run(`export ${setting}`);
  // A copy of the files stands in for installing the single package.
  const proto = 'proto/zkl/v1';
  await cp(join(ROOT, proto), join(project.directory, 'node_modules/@zkl/client-sdk', proto), { recursive: true });
  await project.follow(await readPage('docs/other-languages.md'));
  for (const language of ['python', 'go']) {
    await cp(join(ROOT, 'examples', language), project.directory, { recursive: true });
    await project.follow(await readPage(`examples/${language}/README.md`));
  }
  await project.run('npx zkl cluster destroy');
  return project;
}
