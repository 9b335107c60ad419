// Runs three instances and a gateway on this machine, until Ctrl-C.
import { createClient } from '@zkl/client-sdk';
import { createGateway } from '../caller/gateway.ts';
import { directory } from '../src/directory.ts';
import { providePostgres, provideZkl } from './backends.ts';
import { supervise } from './supervise.ts';

await using _zkl = await provideZkl();
await using _postgres = await providePostgres();
console.log(`zkl is at ${process.env.ZKL_ENDPOINTS}`);

await using client = createClient();
const service = await directory(client).follow('accounts');
service.onChange((all) => console.log(`instances listed: ${all.length}`));

await using gateway = createGateway(service);
const port = Number(process.env.PORT ?? 3000);
const url = await gateway.listen({ host: '127.0.0.1', port });
console.log(`the gateway is at ${url}`);

const stopping = new AbortController();
process.on('SIGINT', () => stopping.abort());
process.on('SIGTERM', () => stopping.abort());
await Promise.all(
  ['a', 'b', 'c'].map((name) => supervise(name, stopping.signal)),
);
