import { createClient } from '@zkl/client-sdk';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';

const client = createClient({ endpoints: [process.argv[2]] });
try {
  await withLock(client, '/locks/app', () => client.create('/app', 'from the client'));
} finally {
  await client.close();
}
