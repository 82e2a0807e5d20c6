/** Name of the script in a server's folder through which systemd starts nats-server. */
export const WATCHDOG_FILE = "nats-watchdog.sh";

const POLL_INTERVAL_S = 3;
const STOP_TIMEOUT_S = 30;
/** Two of the store's largest blocks. With less, the next write could fail again. */
const MIN_FREE_BYTES = 16 * 2 ** 20;

/** What the watchdog must know from nats.conf. */
export interface WatchedServer {
  readonly monitorHost: string;
  readonly monitorPort: number;
  /** Absolute, or relative to the server's folder. */
  readonly storeDir: string;
}

/**
 * Returns a script that ends nats-server once its full disk has room again, so that its supervisor
 * restarts it. After a failed write, a member of a cluster disables JetStream, and a single server
 * blocks the stream, which a reload does not undo. A member does not start on a full disk. See
 * `handleOutOfSpace` in https://github.com/nats-io/nats-server/blob/main/server/jetstream.go
 */
export function formatWatchdog({ monitorHost, monitorPort, storeDir }: WatchedServer): string {
  return `# Usage: bash ${WATCHDOG_FILE} nats-server --config nats.conf
# nats-server does not write again after its disk was full. This script becomes the
# server, and ends it once the disk has room. Run it under a supervisor that restarts it.
store=${storeDir}

has_stopped_writing() {
  local health=
  {
    printf 'GET /healthz HTTP/1.0\\r\\n\\r\\n' >&3
    read -r -d '' -t 10 health <&3
  } 2>/dev/null 3<>/dev/tcp/${monitorHost}/${monitorPort}
  case $health in
    *'no space left'*) true ;;
    # A server that was removed from its cluster has deleted this folder, and must not rejoin.
    *'JetStream not enabled'*) compgen -G "$store/jetstream/*/_js_/_meta_" >/dev/null ;;
    *) false ;;
  esac
}

has_room() {
  (($(stat -f -c '%a * %S' "$store/") >= ${MIN_FREE_BYTES}))
}

is_running() {
  kill -0 $$ 2>/dev/null
}

watch_server() {
  trap '' PIPE
  until has_stopped_writing && has_room; do
    sleep ${POLL_INTERVAL_S}
    is_running || return
  done
  echo "nats-server has stopped writing, and its disk has room; restarting it" >&2
  kill -INT $$
  for _ in {1..${STOP_TIMEOUT_S}}; do
    sleep 1
    is_running || return
  done
  kill -KILL $$
}

watch_server &
exec "$@"
`;
}
