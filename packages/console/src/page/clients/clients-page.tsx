import { Inspector, missingClientsNotes, type ClientUsage } from '@zkl/client-sdk/inspect';
import { bytes, count, escapeControls, messageOf } from '../format.ts';
import { usePolled } from '../app-shell/poll-while-visible.ts';
import { Empty } from '../ui/empty-state.tsx';

const rate = (value: number): string => (value > 0 && value < 10 ? value.toFixed(1) : count(Math.round(value)));

const FIGURES: readonly (readonly [string, (client: ClientUsage) => string])[] = [
  ['Connections', ({ connections }) => count(connections)],
  ['Sessions', ({ sessions }) => count(sessions)],
  ['Watches', ({ watches }) => count(watches)],
  ['Memory', ({ memoryBytes }) => bytes(memoryBytes)],
  ['Requests/s', ({ requestsPerSecond }) => rate(requestsPerSecond)],
  ['Failures/s', ({ failuresPerSecond }) => rate(failuresPerSecond)],
  ['Failures', ({ failures }) => count(failures)],
];

export function ClientsPage() {
  const { value: list, error } = usePolled(
    (client, signal) => new Inspector(client).listClients({ signal }),
    2_000,
    [],
  );
  return (
    <main class="page">
      <div class="head">
        <div>
          <h1>Clients</h1>
          <p class="lead">What each caller holds and sends, on all servers. The busiest come first.</p>
        </div>
      </div>
      {error !== undefined && <p class="notice spaced">The clients could not be read: {messageOf(error)}</p>}
      {list && list.missing.length > 0 && <p class="notice spaced">{missingClientsNotes(list).join(' ')}</p>}
      {list?.clients.length === 0 && (
        <div class="card">
          <Empty title="No client has been seen" />
        </div>
      )}
      {list && list.clients.length > 0 && <ClientTable clients={list.clients} />}
      <p class="footnote">
        Clients without a caller count under their address. To release an owner's locks, run{' '}
        <code>zkl sessions end</code> with <code>--caller</code> or <code>--address</code>.
      </p>
    </main>
  );
}

function ClientTable({ clients }: { readonly clients: readonly ClientUsage[] }) {
  return (
    <section class="card session-table" tabindex={0} aria-label="Clients">
      <table>
        <thead>
          <tr>
            <th>Caller or address</th>
            {FIGURES.map(([name]) => (
              <th key={name} class="figure">
                {name}
              </th>
            ))}
            <th>Servers</th>
          </tr>
        </thead>
        <tbody>
          {clients.map((client) => (
            <tr key={`${client.address} ${client.caller}`}>
              <td class="session-client">
                {escapeControls(client.caller || client.address || '(embedded)')}{' '}
                {client.refusals > 0 && <span class="tag">{count(client.refusals)} refused by a limit</span>}
              </td>
              {FIGURES.map(([name, show]) => (
                <td key={name} class="figure">
                  {show(client)}
                </td>
              ))}
              <td>{client.serverIds.join(', ')}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
