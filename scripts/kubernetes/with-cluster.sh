#!/usr/bin/env bash
# Runs a command against a new cluster (see cluster.sh) that has this checkout's image, and removes
# the cluster afterwards. Needs a Docker engine to build the image.
set -euo pipefail
cd "$(dirname "$0")/../.."
cluster() { bash scripts/kubernetes/cluster.sh "$@"; }
# The build shares its cache with Compose. Removing the image afterwards could discard that cache.
export RINGWALL_TEST_IMAGE=ringwall:${RINGWALL_CLUSTER_NAME:-kubernetes}
nats_image=$(grep -m1 -o 'nats:2[.0-9]*' deploy/helm/ringwall/values.yaml)

if [ "$(id -u)" != 0 ] || [ ! -d /sys/fs/cgroup/memory ] || ! command -v micromamba >/dev/null ||
  ! docker info >/dev/null 2>&1; then
  echo "skipped: the cluster needs root, cgroup v1, micromamba and a Docker engine"
  echo "0 passed, 0 failed, 1 skipped"
  exit 0
fi

images=$(mktemp)
trap 'rm -f "$images"; wait; cluster down --keep' EXIT
cluster down --keep
nodes=2
[ "${RINGWALL_TEST_PROFILE:-}" != ha ] || nodes=3
cluster up "$nodes" &
starting=$!
# The command runs in the cluster's network, where it cannot download Helm.
node --eval 'import("./scripts/kubernetes/helm.ts").then((helm) => helm.provideHelm())'
docker build --quiet --file deploy/Dockerfile --tag "$RINGWALL_TEST_IMAGE" . >/dev/null
docker image inspect "$nats_image" >/dev/null 2>&1 || docker pull --quiet "$nats_image"
docker save "$RINGWALL_TEST_IMAGE" "$nats_image" >"$images"
wait "$starting"
cluster load "$images"
rm "$images"
echo "The cluster and the image are ready after $SECONDS s."
cluster exec "$@"
