# Downloads packages from the machine's Debian mirror. Installs nothing on the machine.
# On Ubuntu, install debian-archive-keyring, and set DEBIAN_MIRROR to the URL of a mirror.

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
    mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Component: main' |
      awk '/\/debian\/$/ && !found++')}
    if [ -z "$mirror" ]; then
      echo "This machine's apt sources have no Debian mirror to fetch $2 from: set DEBIAN_MIRROR to the URL of one." >&2
      return 1
    fi
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $2 main" >"$1/list"
    # By default, a mirror that does not answer causes only a warning.
    apt_options+=(-o APT::Update::Error-Mode=any)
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

# with_debian_libraries PACKAGE...: prints the packages, and all libraries that they need.
with_debian_libraries() {
  local known='' found
  found=$(printf '%s\n' "$@")
  while [ "$found" != "$known" ]; do
    known=$found
    found=$(apt-cache "${apt_options[@]}" depends --important $known |
      awk '/^[^ ]/ { print $1 } $1 ~ /Depends:$/ && $2 ~ /^lib/ { print $2 }' | sort -u)
  done
  echo "$known"
}
