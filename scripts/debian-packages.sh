# Downloads packages from the machine's Debian mirror. Installs nothing on the machine.

# open_debian_suite FOLDER [SUITE]: fetches the suite's index into FOLDER, for the functions below.
# Without SUITE, uses the machine's own sources.
open_debian_suite() {
  local mirror
  apt_folder=$1
  apt_options=(-qq
    -o Dir::State::lists="$1/lists" -o Dir::State::status=/dev/null
    -o Dir::Cache="$1/cache" -o Acquire::Languages=none -o APT::Sandbox::User=root)
  mkdir -p "$1"/{lists/partial,cache/archives/partial}
  if [ $# -gt 1 ]; then
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep '/debian/$' | sed -n 1p)
    echo "deb $mirror $2 main" >"$1/list"
    apt_options+=(-o Dir::Etc::sourcelist="$1/list" -o Dir::Etc::sourceparts=-)
  fi
  apt-get "${apt_options[@]}" update
}

# unpack_debian TARGET PACKAGE...: unpacks the packages, without their dependencies.
unpack_debian() {
  local target=$1 package
  shift
  (cd "$apt_folder" && apt-get "${apt_options[@]}" download "$@")
  for package in "$apt_folder"/*.deb; do
    dpkg -x "$package" "$target"
    rm "$package"
  done
}
