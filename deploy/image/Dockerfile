# Run deploy/pack.sh first: it makes the folder `dist`. No command runs here, so the image builds
# for every architecture, and needs the network only for its base.
ARG BASE=docker.io/library/node:22-slim
FROM ${BASE}
COPY dist/zkl /opt/zkl
COPY --chown=10001:10001 dist/data /data
ENV PATH=/opt/zkl/bin:/usr/local/bin:/usr/bin:/bin
ENV NODE_ENV=production
# While DNS is silent, a process ends only when its last lookup has. Raise it for a slow DNS.
ENV RES_OPTIONS="timeout:1 attempts:2"
ENV ZKL_HOST=*
# A folder of its own: the top of a volume belongs to root, and may hold lost+found.
ENV ZKL_DATA_FOLDER=/data/zkl
# For the command `zkl` in the container.
ENV ZKL_ENDPOINTS=localhost:7001
USER 10001:10001
VOLUME /data
EXPOSE 7001 7070
ENTRYPOINT ["zkl-server"]
