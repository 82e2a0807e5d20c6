#!/bin/sh
# Creates and boots a disposable copy of this machine. machine.ts runs each step in new namespaces.
#   machine.sh create FOLDER HIDDEN...   mounts the copy, then keeps it until stdin closes
#   machine.sh boot FOLDER NAME          becomes systemd, as PID 1 of the copy
# The container setup follows https://systemd.io/CONTAINER_INTERFACE/.
set -eu
step=$1
folder=$2
root=$folder/root
shift 2

create() {
  mount -t tmpfs tmpfs "$folder"
  mkdir "$folder/upper" "$folder/work" "$root"
  mount -t overlay overlay -o "lowerdir=/,upperdir=$folder/upper,workdir=$folder/work" "$root"
  # The packages must work without the checkout and without another Node or nats-server.
  for hidden in "$@" /tmp /root; do
    if [ -d "$root$hidden" ]; then mount -t tmpfs tmpfs "$root$hidden"; fi
  done
  chroot "$root" sh -eu <<'COPY'
rm -f /usr/bin/node /usr/bin/nodejs /usr/local/bin/node /usr/local/bin/ringwall \
  /usr/sbin/nats-server /usr/local/bin/nats-server
# Container images forbid packages to start services.
rm -f /usr/sbin/policy-rc.d
# Boot nothing but the journal and the units that a test installs.
rm -rf /etc/systemd/system/* /lib/systemd/system/*.target.wants /lib/systemd/system-generators
mkdir /lib/systemd/system/sysinit.target.wants
# The follower's unit would start this machine's Podman, which cannot run on the copy's overlay.
rm -f /lib/systemd/system/podman.socket
ln -s ../systemd-journald.service /lib/systemd/system/sysinit.target.wants/
# The kernel's log and audit socket belong to the real machine.
ln -s /dev/null /etc/systemd/system/systemd-journald-audit.socket
printf '[Journal]\nStorage=volatile\nReadKMsg=no\n' >/etc/systemd/journald.conf
rm -f /etc/fstab /etc/machine-id /etc/hosts /etc/hostname /etc/resolv.conf
touch /etc/resolv.conf
echo '127.0.0.1 localhost' >/etc/hosts
echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/90assume-yes
# Without package lists, apt starts quickly and downloads nothing.
rm -rf /var/lib/apt/lists/* /etc/apt/sources.list /etc/apt/sources.list.d/*
COPY
  tr -d - </proc/sys/kernel/random/uuid >"$root/etc/machine-id"
  ip link set lo up
  echo created
  read -r _ || true
}

boot() {
  hostname "$1"
  mount -t proc proc "$root/proc"
  # Read-only, so that systemd can't change settings of the real machine's kernel.
  mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
  mount -t sysfs -o ro sysfs "$root/sys"
  # In a cgroup namespace, this shows only the subtree that was made for the copy.
  mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
  mount -t tmpfs -o mode=755 tmpfs "$root/run"
  mount -t tmpfs -o mode=755 tmpfs "$root/dev"
  for device in null zero full random urandom tty; do cp -a "/dev/$device" "$root/dev/"; done
  mkdir "$root/dev/pts" "$root/dev/shm"
  mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
  ln -s pts/ptmx "$root/dev/ptmx"
  cd "$root"
  pivot_root . mnt
  umount --lazy /mnt
  # All mounts are private copies by now, so sharing them reaches only the copy's own services.
  mount --make-rshared /
  exec env -i container=ringwall-test "$(command -v setpriv)" \
    --bounding-set -sys_time,-sys_module,-sys_rawio,-wake_alarm,-syslog,-audit_control,-audit_read \
    /lib/systemd/systemd --unit=multi-user.target
}

case $step in
  create) create "$@" ;;
  boot) boot "$@" ;;
  *) echo "machine.sh: unknown step $step" >&2; exit 2 ;;
esac
