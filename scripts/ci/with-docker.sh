#!/usr/bin/env bash
# Runs a command with a Docker engine. If none answers, starts one with the script that
# RINGWALL_ENGINE_SCRIPT names (`up` and `down`), and stops it afterwards. Without either,
# the command runs anyway and reports its tests as skipped.
set -euo pipefail
engine=${RINGWALL_ENGINE_SCRIPT:-../shared/tools/engine}
pid_file=/var/run/docker.pid

# True while the pid file names a dockerd that has not exited. A zombie has no `exe`.
dockerd_runs() {
  [[ "$(readlink "/proc/$(cat "$pid_file" 2>/dev/null)/exe" 2>/dev/null)" == */dockerd* ]]
}

await_dockerd_exit() {
  for _ in $(seq 300); do
    dockerd_runs || return 0
    sleep 0.2
  done
}

if ! docker info >/dev/null 2>&1 && [ -f "$engine" ]; then
  # A killed dockerd leaves its pid file. The next one refuses to start if any process has that id.
  await_dockerd_exit
  dockerd_runs || rm -f "$pid_file" || true
  # `down` only sends a signal, and the CI runner kills whatever outlives this script.
  trap 'bash "$engine" down; await_dockerd_exit' EXIT
  node=$(node -p process.execPath)
  NODE_BIN=$node bash "$engine" up
  # The script's image with this machine's Node has another tag, and lacks libatomic.
  wanted=$(grep -m1 -o 'node:[0-9][^ ]*' deploy/Dockerfile)
  if ! docker image inspect "$wanted" >/dev/null 2>&1; then
    container=$(docker create node:24-trixie-slim)
    for library in $(ldd "$node" | awk '/libatomic/ { print $3 }'); do docker cp -L "$library" "$container:/usr/lib/"; done
    docker commit "$container" "$wanted" >/dev/null
    docker rm "$container" >/dev/null
  fi
  # The script is for machines that cannot pull images. It builds nats:2 from the local nats-server.
  pinned=$(grep -m1 -o 'nats:2[.0-9]*' deploy/docker-compose.yml)
  docker tag nats:2 "$pinned"
  echo "The image $pinned is a stand-in with this machine's nats-server."
fi
# Without buildx, `docker build` uses the classic builder. Compose must use it too, to share its cache.
docker buildx version >/dev/null 2>&1 || export DOCKER_BUILDKIT=0 COMPOSE_BAKE=false
"$@"
