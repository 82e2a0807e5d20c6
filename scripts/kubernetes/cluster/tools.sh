# Downloads the cluster's programs into $tools. Installs nothing on the machine.

source "$(dirname "${BASH_SOURCE[0]}")/../../debian-packages.sh"

fetch_tools() {
  [ ! -e "$tools/done" ] || return 0
  log "downloading programs"
  rm -rf "$tools"
  mkdir -p "$tools/mamba"
  HOME=$tools/mamba MAMBA_ROOT_PREFIX=$tools/mamba \
    micromamba create -qy -p "$tools/conda" -c conda-forge kubernetes-server=1.34 coredns runc \
    >"$tools/conda.log" 2>&1 &
  local conda=$!
  # The unstable suite, because NRI is enabled by default only since containerd 2.
  open_debian_suite "$tools/apt" sid
  unpack_debian "$tools/deb" containerd containernetworking-plugins etcd-server etcd-client busybox-static
  wait "$conda" || die "micromamba failed: $(tail "$tools/conda.log")"
  rm -rf "$tools"/{apt,mamba}
  touch "$tools/done"
}
