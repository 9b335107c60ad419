# Three servers on one machine, for development and tests: see docs/operating/deploy.md. They have
# neither TLS nor a policy, so their ports are published only on the loopback interface.
name: zkl

x-server: &server
  image: zkl
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  stop_grace_period: 30s
  environment:
    ZKL_MEMBERS: 1=zkl-1:7001,2=zkl-2:7001,3=zkl-3:7001
    # Use the id of the member that has this container's host name.
    ZKL_SERVER_ID: hostname
    # Open access: every client may do everything.
    ZKL_REQUIRE_POLICY: 'false'
    ZKL_ADMIN_ADDRESS: 127.0.0.1:7070
    ZKL_PEER_SECRET: ${ZKL_PEER_SECRET:?set it to at least 16 random characters}
  healthcheck:
    test: [CMD, node, --eval, "fetch('http://127.0.0.1:7070/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 5s
    start_period: 30s

services:
  zkl-1:
    <<: *server
    hostname: zkl-1
    ports: ['127.0.0.1:7001:7001']
    volumes: ['data-1:/data']
  zkl-2:
    <<: *server
    hostname: zkl-2
    ports: ['127.0.0.1:7002:7001']
    volumes: ['data-2:/data']
  zkl-3:
    <<: *server
    hostname: zkl-3
    ports: ['127.0.0.1:7003:7001']
    volumes: ['data-3:/data']

volumes:
  data-1:
  data-2:
  data-3:
