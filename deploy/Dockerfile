# One image for the services, the agent and the CLI. The container's command selects the program.
#   docker build -f deploy/Dockerfile -t ringwall .
# The first stage builds the bundles. It reuses the checkout's dependencies if they were installed for
# Linux, and otherwise installs them from the lock file.
FROM node:26-trixie-slim AS bundle
WORKDIR /src
COPY . .
RUN { [ -d node_modules ] && node scripts/bundle.ts; } || { \
      rm -rf node_modules packages/*/node_modules packages/*/*/node_modules services/*/node_modules \
      && npx -y "$(node -p "require('./package.json').packageManager")" install --frozen-lockfile --ignore-scripts \
      && node scripts/bundle.ts; }
# COPY keeps a file's mode, which the checkout's umask may have restricted to its owner.
RUN cp LICENSE deploy/entrypoint.mjs deploy/health.sh dist && chmod -R a+rX dist

# Debian 13's nft can list tables that other nft versions on the host wrote. Older versions crash on them.
FROM node:26-trixie-slim
LABEL org.opencontainers.image.title="Ringwall" \
      org.opencontainers.image.licenses="Apache-2.0"
RUN { command -v nft && command -v ss; } >/dev/null \
      || { apt-get update \
        && apt-get install -y --no-install-recommends nftables iproute2 \
        && rm -rf /var/lib/apt/lists/*; }
# Volumes inherit their owner from these folders.
# The services do not run as root. The agent gets CAP_NET_ADMIN as an ambient capability or runs as root.
RUN install -d -o 10001 -g 0 -m 0770 /var/lib/ringwall \
    && install -d -o 10001 -m 0700 /etc/ringwall/keys /var/backups/ringwall \
    && cd /etc/ringwall/keys \
    && install -d -o 10001 -m 0700 nats registrar renderer version-keeper agent-gateway flow-keeper backup admin
COPY --from=bundle /src/dist /opt/ringwall
USER 10001:10001
# Limit V8's young generation, which otherwise grows for hours with no gain in speed: docs/setup/sizing.md
ENV NODE_ENV=production RINGWALL_HTTP_PORT=8080 NODE_OPTIONS=--max-semi-space-size=8
EXPOSE 8080
HEALTHCHECK --interval=5s --timeout=10s --start-period=180s --retries=6 \
  CMD ["bash", "/opt/ringwall/health.sh"]
ENTRYPOINT ["node", "/opt/ringwall/entrypoint.mjs"]
CMD ["help"]
