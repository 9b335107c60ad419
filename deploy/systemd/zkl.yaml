# /etc/zkl/zkl.yaml, the same on every machine. Change the name of the cluster and of its members.
clusterId: orders
members:
  1: db1.example:7001
  2: db2.example:7001
  3: db3.example:7001
# The machine that is called db2 runs server 2. Where the names differ, write the number.
serverId: hostname
host: '*'
# Health and metrics, without credentials. For a Prometheus on another machine: "*:7070"
adminAddress: 127.0.0.1:7070
dataFolder: /var/lib/zkl/data

peerSecretFile: /etc/zkl/peer.secret
tls:
  mode: required
  peers: required
  caFile: /etc/zkl/ca.pem
  certFile: /etc/zkl/server.pem
  keyFile: /etc/zkl/server.key
auth:
  policyFile: /etc/zkl/policy.yaml
requirePolicy: true
