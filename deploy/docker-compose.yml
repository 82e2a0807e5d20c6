# A whole control plane, its console and five enforcing example hosts on one machine: docs/setup/compose.md
# compose.yaml in the repository's root includes this file, so `docker compose up` works there.
# The service `keys` creates all keys once, and each service mounts only its own. Ports are published on loopback.
name: ringwall

# The service `keys` builds this image. Without `never`, Compose first looks for its name on Docker Hub.
# To use an image from your own registry, set RINGWALL_IMAGE and RINGWALL_PULL_POLICY=missing.
x-image: &image
  image: ${RINGWALL_IMAGE:-ringwall:local}
  pull_policy: ${RINGWALL_PULL_POLICY:-never}

x-service: &service
  <<: *image
  restart: unless-stopped
  environment: &environment
    RINGWALL_KEYS: /run/ringwall/keys
    RINGWALL_NATS_MONITOR_URL: http://nats:8222
    RINGWALL_ENVIRONMENT: prod
    # Lets a Prometheus on the network `control` scrape the services.
    RINGWALL_HTTP_HOST: 0.0.0.0
    <<: &telemetry
      OTEL_SDK_DISABLED: ${OTEL_SDK_DISABLED:-true}
      # The service `tracing` creates the file `on`. If you set OTEL_SDK_DISABLED, that alone decides.
      RINGWALL_OTLP_SWITCH_FILE: /run/ringwall-tracing/on${OTEL_SDK_DISABLED:+-ignored}
      OTEL_EXPORTER_OTLP_ENDPOINT: ${OTEL_EXPORTER_OTLP_ENDPOINT:-http://collector:4318}
      OTEL_TRACES_SAMPLER: ${OTEL_TRACES_SAMPLER:-parentbased_always_on}
      OTEL_TRACES_SAMPLER_ARG: ${OTEL_TRACES_SAMPLER_ARG:-1}
  networks: [control]
  depends_on: &after-keys
    keys: { condition: service_completed_successfully }
    nats: { condition: service_started }
  stop_grace_period: 10s
  mem_limit: 512m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Containers that run the CLI with the admin's keys.
x-cli: &cli
  <<: *service
  restart: "no"
  init: true
  healthcheck: { disable: true }
  environment: { <<: *telemetry, RINGWALL_CONTEXT: /run/ringwall/keys }

# Containers that run the example's scripts. With umask 077, only the checkout's owner and root can read those.
x-script: &script
  <<: *cli
  user: "0:0"
  cap_add: [DAC_OVERRIDE]

x-example: &example ./example:/etc/ringwall/example:ro
x-probe: &probe ./example/probe.sh:/usr/local/bin/probe:ro
x-call: &call ./example/call.sh:/usr/local/bin/call:ro
x-tracing: &tracing tracing:/run/ringwall-tracing:ro

x-agent: &agent
  <<: *image
  restart: unless-stopped
  entrypoint: [bash, /etc/ringwall/example/host.sh]
  # Agents filter their container's network namespace. They run as root to get CAP_NET_ADMIN.
  # The agent itself needs no DAC_OVERRIDE, which is for the example's scripts.
  user: "0:0"
  cap_drop: [ALL]
  cap_add: [NET_ADMIN, DAC_OVERRIDE]
  depends_on:
    admit:
      condition: service_completed_successfully
  mem_limit: 256m

services:
  # Creates the keys of the servers, the services and an admin. Existing keys are kept.
  keys:
    <<: *image
    # All services share this build. Each service's command selects the program.
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [ringwall, keys, init, /etc/ringwall/keys, --url, "nats://nats:4222"]
    healthcheck: { disable: true }
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - keys:/etc/ringwall/keys
      - nats-keys:/etc/ringwall/keys/nats
      - registrar-keys:/etc/ringwall/keys/registrar
      - renderer-keys:/etc/ringwall/keys/renderer
      - version-keeper-keys:/etc/ringwall/keys/version-keeper
      - agent-gateway-keys:/etc/ringwall/keys/agent-gateway
      - flow-keeper-keys:/etc/ringwall/keys/flow-keeper
      - backup-keys:/etc/ringwall/keys/backup
      - admin-keys:/etc/ringwall/keys/admin

  nats:
    image: nats:2.15.1
    command: [--config, /etc/nats/nats.conf]
    restart: unless-stopped
    depends_on:
      keys: { condition: service_completed_successfully }
    volumes:
      - ./nats/compose.conf:/etc/nats/nats.conf:ro
      - nats-keys:/etc/nats/keys:ro
      - store:/data
    ports: ["127.0.0.1:${RINGWALL_NATS_PORT:-4222}:4222"]
    networks: [control, fleet]
    mem_limit: 1g
    environment:
      # 80% of mem_limit: docs/setup/sizing.md
      GOMEMLIMIT: 819MiB

  registrar:
    <<: *service
    environment:
      <<: *environment
      # Outside the store, so that a restore does not undo revocations: docs/operations/restore.md
      RINGWALL_REVOCATIONS_DIR: /var/lib/ringwall
    command: [registrar]
    volumes: ["registrar-keys:/run/ringwall/keys:ro", "revocations:/var/lib/ringwall", *tracing]
    deploy: { replicas: 1 }
  renderer:
    <<: *service
    environment:
      <<: *environment
      # docs/contributing/adr/0004-huge-pages-for-the-renderer.md
      GLIBC_TUNABLES: glibc.malloc.hugetlb=1
      # V8's default young generation is 16 times larger, and no faster: docs/setup/sizing.md
      NODE_OPTIONS: --max-semi-space-size=4
    command: [renderer]
    volumes: ["renderer-keys:/run/ringwall/keys:ro", *tracing]
    deploy: { replicas: 2 }
  version-keeper:
    <<: *service
    environment:
      <<: *environment
      # The hosts that alerts may be posted to, and the files with secret URLs: docs/operations/alerts.md
      RINGWALL_ALERT_HOSTS: ${RINGWALL_ALERT_HOSTS:-}
      RINGWALL_ALERT_CONSOLE_URL: ${RINGWALL_ALERT_CONSOLE_URL:-}
      RINGWALL_ALERT_RUNBOOK_URL: ${RINGWALL_ALERT_RUNBOOK_URL:-}
      RINGWALL_ALERT_SECRETS_DIR: /run/ringwall/alert-secrets
      # Outside the store, so that a restore does not undo quarantines: docs/operations/restore.md
      RINGWALL_REVOCATIONS_DIR: /var/lib/ringwall
    command: [version-keeper]
    volumes:
      - version-keeper-keys:/run/ringwall/keys:ro
      - quarantines:/var/lib/ringwall
      - ${RINGWALL_ALERT_SECRETS:-alert-secrets}:/run/ringwall/alert-secrets:ro
      - *tracing
    deploy: { replicas: 2 }
  agent-gateway:
    <<: *service
    command: [agent-gateway]
    volumes: ["agent-gateway-keys:/run/ringwall/keys:ro", *tracing]
    deploy: { replicas: 2 }
  # Records who talks to whom. Optional: policies are delivered without it.
  flow-keeper:
    <<: *service
    environment:
      <<: *environment
      # V8's default young generation is 4 times larger, and no faster: docs/setup/sizing.md
      NODE_OPTIONS: --max-semi-space-size=16
    command: [flow-keeper]
    volumes: ["flow-keeper-keys:/run/ringwall/keys:ro", *tracing]
    deploy: { replicas: 2 }

  # Creates a join token for each example host that has not joined, and exits.
  admit:
    <<: *script
    entrypoint: [sh, /etc/ringwall/example/admit.sh]
    volumes:
      - *example
      - admin-keys:/run/ringwall/keys:ro
      - web-1:/hosts/web-1
      - api-1:/hosts/api-1
      - api-2:/hosts/api-2
      - db-1:/hosts/db-1
      - bastion-1:/hosts/bastion-1
    # The script waits for the registrar. With `service_healthy`, Compose would give up on a slow start.
    depends_on: [registrar, renderer, version-keeper, agent-gateway]

  web-1:
    <<: *agent
    environment:
      <<: &agent-environment
        <<: *telemetry
        RINGWALL_BACKEND: nftables
        RINGWALL_STATE_DIR: /var/lib/ringwall
        # Read once, when the host has no key of its own yet.
        RINGWALL_JOIN: /var/lib/ringwall/join
        # A container has no systemd, so its agent publishes the names of routes itself.
        RINGWALL_HOSTS_FILE: /etc/hosts
        # The default is a minute, which is a long wait for the first flows.
        RINGWALL_FLOW_INTERVAL_MS: "10000"
        # The API has the default port of the agent's health checks and metrics.
        RINGWALL_HTTP_PORT: "8081"
      RINGWALL_WORKLOAD: web-1
      RINGWALL_SERVICES: shop/web
      RINGWALL_OUTBOUNDS: shop/api
    volumes:
      - web-1:/var/lib/ringwall
      - *probe
      - *call
      - *example
      - *tracing
    networks: { fleet: { ipv4_address: "${RINGWALL_FLEET:-172.30.77}.11" } }
  api-1:
    <<: *agent
    environment:
      <<: *agent-environment
      RINGWALL_WORKLOAD: api-1
      API_VERSION: v1
      RINGWALL_SERVICES: shop/api
      RINGWALL_ANNOTATIONS: /etc/ringwall/example/api-1.annotations
    volumes:
      - api-1:/var/lib/ringwall
      - *probe
      - *call
      - *example
      - *tracing
    networks: { fleet: { ipv4_address: "${RINGWALL_FLEET:-172.30.77}.12" } }
  api-2:
    <<: *agent
    environment:
      <<: *agent-environment
      RINGWALL_WORKLOAD: api-2
      API_VERSION: v2
      RINGWALL_SERVICES: shop/api
      RINGWALL_ANNOTATIONS: /etc/ringwall/example/api-2.annotations
    volumes:
      - api-2:/var/lib/ringwall
      - *probe
      - *call
      - *example
      - *tracing
    networks: { fleet: { ipv4_address: "${RINGWALL_FLEET:-172.30.77}.15" } }
  db-1:
    <<: *agent
    environment:
      <<: *agent-environment
      RINGWALL_WORKLOAD: db-1
    volumes:
      - db-1:/var/lib/ringwall
      - *probe
      - *call
      - *example
      - *tracing
    networks: { fleet: { ipv4_address: "${RINGWALL_FLEET:-172.30.77}.13" } }
  bastion-1:
    <<: *agent
    environment:
      <<: *agent-environment
      RINGWALL_WORKLOAD: bastion-1
    volumes:
      - bastion-1:/var/lib/ringwall
      - *probe
      - *call
      - *example
      - *tracing
    networks: { fleet: { ipv4_address: "${RINGWALL_FLEET:-172.30.77}.14" } }

  # Commits the example's rules and routes if nothing has been committed yet, and exits.
  first-commit:
    <<: *script
    entrypoint: [sh, /etc/ringwall/example/first-commit.sh]
    volumes: [*example, "admin-keys:/run/ringwall/keys:ro"]
    depends_on: [web-1, api-1, api-2, db-1, bastion-1]

  # Backs up at each start, and then daily: docs/operations/backup.md
  backup:
    <<: *cli
    restart: unless-stopped
    # `docker compose logs backup` shows its output, which would otherwise follow the console's address.
    attach: false
    command: [ringwall, backup, /var/backups/ringwall, --daily]
    environment: { RINGWALL_CONTEXT: /run/ringwall/keys }
    healthcheck:
      test: [CMD-SHELL, "find /var/backups/ringwall -name '*.backup' -mtime -2 | grep -q ."]
    volumes: ["backup-keys:/run/ringwall/keys:ro", "backups:/var/backups/ringwall"]
    depends_on:
      first-commit: { condition: service_completed_successfully }

  # Starts last, so that its address ends the output of `docker compose up`.
  console:
    <<: *cli
    restart: unless-stopped
    command:
      [ringwall, console, --in-container, --port, &console-port "${RINGWALL_CONSOLE_PORT:-4280}"]
    # The icon is the only path that needs no token.
    healthcheck: { test: [CMD, bash, /opt/ringwall/health.sh, *console-port, /favicon.ico] }
    volumes: ["admin-keys:/run/ringwall/keys:ro"]
    ports: ["127.0.0.1:${RINGWALL_CONSOLE_PORT:-4280}:${RINGWALL_CONSOLE_PORT:-4280}"]
    depends_on:
      first-commit: { condition: service_completed_successfully }

  # docker compose run --rm ringwall get workloads
  ringwall:
    <<: *cli
    # The profile keeps `up` from starting it. It has no dependencies, so `run` changes no other container.
    profiles: [cli]
    depends_on: []
    entrypoint: [sh, /etc/ringwall/example/cli.sh]
    command: [--help]
    # cli.sh needs these to become the owner of /work.
    user: "0:0"
    cap_add: [CHOWN, DAC_OVERRIDE, SETGID, SETUID, KILL]
    working_dir: /work
    tmpfs: [/tmp]
    volumes:
      - *example
      - *tracing
      - admin-keys:/run/ringwall/keys:ro
      - ${RINGWALL_WORK_DIR:-..}:/work

  # docker compose --profile observe up: docs/operations/tracing.md
  # A profile cannot set the variables of other services, so they export while this one keeps a file in place.
  tracing:
    <<: *image
    profiles: [observe]
    entrypoint:
      - sh
      - -c
      - cd /run/ringwall-tracing && trap 'rm on; exit 0' TERM INT && touch on && { sleep infinity & wait; }
    healthcheck: { disable: true }
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes: ["tracing:/run/ringwall-tracing"]
    depends_on: [collector]
  collector:
    image: otel/opentelemetry-collector-contrib:0.140.0
    profiles: [observe]
    command: [--config, /etc/otelcol/collector.yaml]
    volumes: ["./observability/collector.yaml:/etc/otelcol/collector.yaml:ro"]
    ports: ["127.0.0.1:${RINGWALL_OTLP_PORT:-4318}:4318"]
    networks: [control, fleet]
  observe:
    image: grafana/otel-lgtm:0.11.16
    profiles: [observe]
    environment:
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/ringwall/dashboards/ringwall.json
    volumes:
      # https://github.com/grafana/docker-otel-lgtm/blob/main/docker/Dockerfile
      - ./observability/grafana-dashboards.yaml:/otel-lgtm/grafana/conf/provisioning/dashboards/ringwall.yaml:ro
      - ./observability/dashboard.json:/etc/ringwall/dashboards/ringwall.json:ro
    ports: ["127.0.0.1:${RINGWALL_GRAFANA_PORT:-3000}:3000"]
    networks: [control]

networks:
  control: {}
  fleet:
    ipam: { config: [{ subnet: "${RINGWALL_FLEET:-172.30.77}.0/24" }] }

volumes:
  keys: {}
  nats-keys: {}
  registrar-keys: {}
  renderer-keys: {}
  version-keeper-keys: {}
  agent-gateway-keys: {}
  flow-keeper-keys: {}
  backup-keys: {}
  admin-keys: {}
  store: {}
  backups: {}
  revocations: {}
  quarantines: {}
  alert-secrets: {}
  # In memory, so that the file does not outlast the containers if they are killed.
  tracing:
    driver_opts: { type: tmpfs, device: tmpfs, o: "size=4k,uid=10001,mode=0755" }
  web-1: {}
  api-1: {}
  api-2: {}
  db-1: {}
  bastion-1: {}
