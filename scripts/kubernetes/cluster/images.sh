# There is no registry. Archives are kept in $run/images, and each node imports each of them once.

# Creates busybox:local, and the image of the pods' sandboxes.
create_base_images() {
  [ ! -e "$run/images/0-pause.tar" ] || return 0
  local root=$run/busybox name
  mkdir -p "$run/images" "$root/bin"
  mkdir -p -m 1777 "$root/tmp"
  cp "$tools/deb/usr/bin/busybox" "$root/bin"
  for name in $(busybox --list | grep -vx busybox); do ln -sf busybox "$root/bin/$name"; done
  pack_image busybox:local "$root" '{"Cmd": ["sleep", "inf"]}' >"$run/images/0-busybox.tar"
  pack_image localhost/pause:local "$root" '{"Entrypoint": ["sleep", "inf"], "User": "65535"}' \
    >"$run/images/0-pause.tar"
}

# pack_image TAG DIRECTORY CONFIG: prints an archive in the format of `docker save`.
pack_image() {
  local work
  work=$(mktemp -d -p "$run")
  tar -C "$2" --numeric-owner -cf "$work/layer.tar" .
  jq -n --argjson config "$3" --arg architecture "$(dpkg --print-architecture)" \
    --arg layer "sha256:$(sha256sum <"$work/layer.tar" | cut -c-64)" \
    '{os: "linux", $architecture, rootfs: {type: "layers", diff_ids: [$layer]},
      config: ({Env: ["PATH=/bin"]} + $config)}' >"$work/config.json"
  jq -n --arg tag "$1" '[{Config: "config.json", RepoTags: [$tag], Layers: ["layer.tar"]}]' \
    >"$work/manifest.json"
  tar -C "$work" -c manifest.json config.json layer.tar
  rm -rf "$work"
}

load_images() {
  local archive name job jobs=()
  archive=$run/images/$(date +%s%N).tar
  cat "$1" >"$archive"
  for name in $(machines 'node*'); do
    is_running "$name" || continue
    import_missing_images "$name" &
    jobs+=($!)
  done
  for job in "${jobs[@]}"; do
    wait "$job" || { rm "$archive"; die "cannot load $1"; }
  done
}

import_missing_images() {
  local name=$1 archive
  await "containerd on $name" on "$name" ctr version
  for archive in "$run"/images/*; do
    ! grep -qsx "$archive" "$run/$name/imported" || continue
    on "$name" ctr -n k8s.io images import --local - <"$archive" >/dev/null
    echo "$archive" >>"$run/$name/imported"
  done
}
