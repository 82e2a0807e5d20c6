# A machine is a process tree with its own namespaces and cgroups. Its disk is $run/NAME.

# machines PATTERN: lists the machines that have a disk.
machines() {
  local disk
  for disk in "$run"/$1; do [ ! -d "$disk" ] || basename "$disk"; done
}

# Prints the id of a machine's first process. The cgroup check rules out a reused id.
init_pid() {
  local pid
  pid=$(pgrep -P "$(cat "$run/$1/pid" 2>/dev/null)" 2>/dev/null) &&
    grep -qs "/$prefix-$1\$" "/proc/$pid/cgroup" && echo "$pid"
}

is_running() { init_pid "$1" >/dev/null; }

on() {
  local pid
  pid=$(init_pid "$1") || die "$1 is not running"
  nsenter --target "$pid" --net --mount --pid --uts --ipc --cgroup "${@:2}"
}

# Prints a line for each cgroup hierarchy: its directory, its mount options and this process's path.
hierarchies() {
  awk -F: '$2 != "" { dir = $2; sub(/^name=/, "", dir); print dir, $2, $3 }' /proc/self/cgroup
}

power_on() {
  local name=$1 disk=$run/$1 directory path
  mkdir -p "$disk"/{lib,log}
  # Nest the cgroups in the caller's, so that the caller's limits apply.
  hierarchies | while read -r directory _ path; do
    echo "/sys/fs/cgroup/$directory${path%/}/$prefix-$name"
  done >"$disk/cgroups"
  (
    while read -r path; do enter_cgroup "$path"; done <"$disk/cgroups"
    echo "$BASHPID" >"$disk/pid"
    exec env -i PATH="$PATH" RINGWALL_CLUSTER_DIR="$state" RINGWALL_CLUSTER_CNI="$cni" \
      RINGWALL_CLUSTER_NAME="$prefix" setsid nsenter --net="/run/netns/$prefix-$name" \
      unshare --pid --fork --kill-child --mount-proc --uts --ipc --cgroup \
      bash -c "$(<"$self")" "$self" init "$name"
  ) </dev/null >"$disk/boot.log" 2>&1 &
}

enter_cgroup() {
  local setting
  mkdir -p "$1"
  if [ -e "$1/cpuset.cpus" ]; then
    for setting in cpus mems; do cat "$1/../cpuset.$setting" >"$1/cpuset.$setting"; done
  fi
  # Give the machine the CPU share of four busy processes.
  [ ! -e "$1/cpu.shares" ] || echo 4096 >"$1/cpu.shares"
  echo "$BASHPID" >"$1/cgroup.procs"
}

# Killing the first process of a PID namespace kills all others.
power_off() {
  local pid group
  if pid=$(init_pid "$1"); then
    kill -KILL "$pid"
    await "the end of $1" test ! -e "/proc/$pid"
  fi
  [ ! -e "$run/$1/cgroups" ] || while read -r group; do
    [ ! -d "$group" ] || await "the removal of $group" find "$group" -depth -type d -delete
  done <"$run/$1/cgroups"
  remove_network "$1"
}

# Runs as the machine's first process, in its own mount namespace.
init_machine() {
  local name=$1 directory options mounts
  disk=$run/$name
  mounts=$(hierarchies)
  cd "$disk"
  hostname "$name"
  umount -l /sys
  mount -t sysfs sysfs /sys
  mount -t tmpfs cgroups /sys/fs/cgroup
  while read -r directory options _; do
    mkdir "/sys/fs/cgroup/$directory"
    mount -t cgroup -o "${options/#name=/none,name=}" cgroup "/sys/fs/cgroup/$directory"
  done <<<"$mounts"
  umount -l /run/netns
  mount -t tmpfs run /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  case $name in
    hub) run_hub ;;
    outside) supervise sleep infinity ;;
    *) run_node "${name#node}" ;;
  esac
  wait
}

# Runs a program in the background, and restarts it whenever it ends.
supervise() {
  while :; do
    "$@" >>"$disk/$1.log" 2>&1 &
    echo $! >"/run/$1.pid"
    wait $! || true
    sleep 1
  done &
}
