# Downloads the cluster's programs into $tools. Installs nothing on the machine.

fetch_tools() {
  [ ! -e "$tools/done" ] || return 0
  log "downloading programs"
  rm -rf "$tools"
  mkdir -p "$tools"/{apt/lists/partial,apt/cache,mamba}
  HOME=$tools/mamba MAMBA_ROOT_PREFIX=$tools/mamba \
    micromamba create -qy -p "$tools/conda" -c conda-forge kubernetes-server=1.34 coredns runc \
    >"$tools/conda.log" 2>&1 &
  local conda=$!
  unpack_debian containerd containernetworking-plugins etcd-server etcd-client busybox-static
  wait "$conda" || die "micromamba failed: $(tail "$tools/conda.log")"
  rm -rf "$tools"/{apt,mamba}
  touch "$tools/done"
}

# Uses Debian's unstable suite, because NRI is enabled by default only since containerd 2.
unpack_debian() {
  local mirror package
  local apt=(apt-get -qq
    -o Dir::Etc::sourcelist="$tools/apt/list" -o Dir::Etc::sourceparts=-
    -o Dir::State::lists="$tools/apt/lists" -o Dir::State::status=/dev/null
    -o Dir::Cache="$tools/apt/cache" -o Acquire::Languages=none -o APT::Sandbox::User=root)
  mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep '/debian/$' | sed -n 1p)
  echo "deb $mirror sid main" >"$tools/apt/list"
  "${apt[@]}" update
  (cd "$tools/apt" && "${apt[@]}" download "$@")
  for package in "$tools"/apt/*.deb; do dpkg -x "$package" "$tools/deb"; done
}
