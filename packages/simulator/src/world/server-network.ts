import type { Socket } from 'node:net';
import type { ServerDependencies } from '@zkl/server/testing';
import type { VirtualProcess } from '@zkl/testing/virtual-time';
import { hostOf, PORT } from './common-server-options.ts';
import { SimulatedSocket } from './simulated-socket.ts';
import type { WorldBounds } from './random-buffer-limits.ts';
import type { Party, WorldNetwork } from './network.ts';

/** A process that uses TCP sockets: a server or a ZooKeeper client. */
export interface NetworkNode {
  readonly id: Party;
  readonly process: VirtualProcess;
  readonly network: WorldNetwork;
  readonly bounds: WorldBounds;
}

/**
 * A server's `listen` and `connect` on the simulated network. `onClosed` is called when it stops
 * listening.
 */
export function networkOf(
  node: NetworkNode,
  onClosed: () => void,
): Required<Pick<ServerDependencies, 'listen' | 'connect'>> {
  const { id, process, network, bounds } = node;
  return {
    listen: async (onConnection) => {
      network.listen(id, {
        process,
        onPeer: (wire) => {
          const addresses = {
            localAddress: hostOf(id),
            localPort: PORT,
            remoteAddress: hostOf(wire.from),
            remotePort: 40_000,
          };
          const socket = new SimulatedSocket(process, id, wire, network, addresses, bounds, false);
          const there = wire.opener as SimulatedSocket;
          socket.join(there);
          wire.send(id, () => there.join(socket));
          onConnection(socket as unknown as Socket);
        },
      });
      return { address: { host: hostOf(id), port: PORT }, close: onClosed };
    },
    connect: ({ host }) => dial(node, Number(host.slice(host.lastIndexOf('.') + 1))) as unknown as Socket,
  };
}

/** Opens a TCP connection to the port of the server on a machine. */
export function dial({ id, process, network, bounds }: NetworkNode, to: Party): SimulatedSocket {
  const wire = network.open(id, to);
  const addresses = { localAddress: hostOf(id), localPort: 40_000, remoteAddress: hostOf(to), remotePort: PORT };
  const socket = new SimulatedSocket(process, id, wire, network, addresses, bounds, true);
  wire.opener = socket;
  wire.dial(
    (listener) => listener.onPeer(wire),
    () => socket.fail('ECONNREFUSED'),
  );
  return socket;
}
