// Embeds a server in a child process, by `import` or by `require`, and dies without stopping it.
async function main() {
  const { createServer } = process.argv[2] === 'import' ? await import('@zkl/server') : require('@zkl/server');
  const server = await createServer({ childProcess: true, dataDir: 'data-child', port: 0, logger: false });
  await server.ready;
  await (await server.client()).put('/app', process.argv[2]);
  process.stdout.write('written', () => process.kill(process.pid, 'SIGKILL'));
}

main().catch((error) => console.log(error.message));
