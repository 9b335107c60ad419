# Run deploy/pack.sh first to create `dist`. There is no RUN step, so the image builds for any
# architecture and needs the network only to pull its base image.
ARG BASE=docker.io/library/node:26-slim
FROM ${BASE}
COPY dist/zkl /opt/zkl
COPY --chown=10001:10001 dist/data /data
ENV PATH=/opt/zkl/bin:/usr/local/bin:/usr/bin:/bin
ENV NODE_ENV=production
# Node.js would let the young generation grow from 32 to 128 MiB.
ENV NODE_OPTIONS="--max-semi-space-size=16"
# Short DNS timeouts: a process cannot exit until its last lookup has finished. Raise them if your
# DNS is slow.
ENV RES_OPTIONS="timeout:1 attempts:2"
ENV ZKL_HOST=*
# Use a subdirectory, because the root of a volume belongs to root and may contain lost+found.
ENV ZKL_DATA_FOLDER=/data/zkl
# The default endpoint for the `zkl` CLI inside the container.
ENV ZKL_ENDPOINTS=localhost:7001
USER 10001:10001
VOLUME /data
EXPOSE 7001 7070
# On up to four cores, V8's pool of background threads is sized by the cores. On a large host, such
# a pool could exceed the container's PID limit, and Node.js would hang at startup. Only the
# server gets --disable-sigusr1, with which `zkl` could not pass that signal on.
ENTRYPOINT ["sh", "-c", "[ $(nproc) -gt 4 ] || export NODE_OPTIONS=\"--v8-pool-size=0 $NODE_OPTIONS\"; export NODE_OPTIONS=\"--disable-sigusr1 $NODE_OPTIONS\"; exec zkl-server \"$@\"", "sh"]
