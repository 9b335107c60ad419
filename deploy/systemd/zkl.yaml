# /etc/zkl/zkl.yaml, the same on every machine. Change the cluster id and the member addresses.
clusterId: orders
# The initial members. A machine that joins later keeps them, and adds `advertise: db4.example:7001`.
members:
  1: db1.example:7001
  2: db2.example:7001
  3: db3.example:7001
# The machine named db2 runs server 2. If host names do not match the members, give the number.
serverId: hostname
# Uncomment this once the cluster has started, if servers that have all lost their disks should wait
# for a restore instead of starting an empty cluster.
# initialClusterState: existing
host: '*'
# Health checks and metrics, without authentication. For a remote Prometheus, use "*:7070".
adminAddress: 127.0.0.1:7070
dataDir: /var/lib/zkl/data

peerSecretFile: /etc/zkl/peer.secret
tls:
  mode: required
  caFile: /etc/zkl/ca.pem
  certFile: /etc/zkl/server.pem
  keyFile: /etc/zkl/server.key
auth:
  policyFile: /etc/zkl/policy.yaml
