name: Start a zkl cluster
description: Starts zkl servers, and gives later steps ZKL_ENDPOINTS and the command zkl.

inputs:
  size:
    description: The number of servers.
    default: '3'
  zookeeper:
    description: Whether the servers also serve ZooKeeper clients, on the same ports.
    default: 'false'
  port-base:
    description: The port of server 1. The others use the next ports. By default, any free ports.

outputs:
  endpoints:
    description: The servers as host:port,host:port, which is also a ZooKeeper connect string.
  directory:
    description: The cluster's directory, for `zkl --data-dir`. It has the logs, as server-*.log.

# The runner offers nothing newer than node24, and a composite action has no post step. Only the
# scripts in tools/action run on that version: they build and run zkl with the job's Node.js.
runs:
  using: node24
  main: tools/action/start.mjs
  post: tools/action/stop.mjs
