import { DROP_IN_NAME, type GateDirectories, gatePathsOf } from "./gate-paths.ts";

/** How long the gate holds pods without a sign of life from an agent, in each boot. */
export const HOLD_LIMIT_SECONDS = 600;

/**
 * Returns a chained CNI plugin that fails a pod's `ADD` until the agent has opened the gate in this
 * boot. It is POSIX sh with builtins only, except for `mkdir`, and `rm` in its removal. See
 * https://www.cni.dev/docs/spec/.
 */
export function pluginScript(
  directories: GateDirectories,
  exemptNamespaces: readonly string[],
): string {
  const { firstHeld, bootId, report: _, ...paths } = gatePathsOf(directories);
  const settings = {
    ...paths,
    first_held: firstHeld,
    boot_id: bootId,
    config_dir: directories.config,
    drop_in: DROP_IN_NAME,
    exempt: exemptNamespaces.join(" "),
    limit: String(HOLD_LIMIT_SECONDS),
    LC_ALL: "C",
  };
  const lines = Object.entries(settings).map(
    ([name, value]) => `${name}='${value.replaceAll("'", "'\\''")}'\n`,
  );
  return HEADER + lines.join("") + BODY;
}

const HEADER = `#!/bin/sh
# Ringwall's boot gate: pods get no network until the agent has loaded its rules.
# Ringwall writes this file. To remove the gate, run it with the argument "remove".
`;

const BODY = `
remove_gate() {
  for file in "$config_dir"/*/"$drop_in"; do
    [ -e "$file" ] || continue
    rm -f "$file" || return
    rmdir "\${file%/*}" 2>/dev/null
  done
  # The runtime must forget the plugin, or it would fail every pod.
  echo >"$reload" && rm -f "$reload" "$plugin" "$record"
}

# Takes the JSON string at the start of $rest into $string. Escaped characters are left out.
take_string() {
  rest=\${rest#?} string=
  while :; do
    part=\${rest%%[\\"\\\\]*}
    string=$string$part rest=\${rest#"$part"}
    case $rest in
      \\\\?*) rest=\${rest#??} ;;
      \\"*) rest=\${rest#?}; return 0 ;;
      *) return 1 ;;
    esac
  done
}

# Sets $version, $network and $result from the members at the top level of the standard input.
read_config() {
  rest= version=1.0.0 network= result= key= start= depth=0
  while IFS= read -r line || [ -n "$line" ]; do rest=$rest$line; done
  while :; do
    gap=\${rest%%[\\"\\{\\}]*}
    rest=\${rest#"$gap"}
    case $depth/$gap in 1/*:*) member=$key ;; *) member= ;; esac
    case $rest in
      \\"*)
        take_string || return
        key=$string
        case $member in cniVersion) version=$string ;; name) network=$string ;; esac
        ;;
      \\{*)
        [ "$member" != prevResult ] || start=$rest
        rest=\${rest#?} depth=$((depth + 1))
        ;;
      \\}*)
        rest=\${rest#?} depth=$((depth - 1))
        if [ "$depth" = 1 ] && [ -n "$start" ]; then result=\${start%"$rest"} start=; fi
        ;;
      *) return ;;
    esac
  done
}

# Reads the first line of a file into $first, $second and $third, which are empty if that fails.
read_words() {
  first= second= third=
  { read -r first second third <"$1"; } 2>/dev/null
}

is_number() {
  case $1 in '' | *[!0-9]* | 0?*) return 1 ;; esac
}

is_exempt() {
  # Other programs than the kubelet can use the same network.
  case ";$CNI_ARGS" in *";K8S_POD_NAMESPACE="*) ;; *) return 0 ;; esac
  for namespace in $exempt; do
    case ";$CNI_ARGS;" in *";K8S_POD_NAMESPACE=$namespace;"*) return 0 ;; esac
  done
  return 1
}

# Succeeds if the pod must wait, and then sets $left to the seconds until the gate gives up.
must_wait() {
  read_words "$mark"
  [ "$first $second" != "open $boot" ] || return 1
  renewed=0
  if [ "$second" = "$boot" ] && is_number "$third"; then renewed=$third; fi
  read_words "$uptime"
  now=\${first%.*}
  is_number "$now" || now=0
  read_words "$first_held"
  if [ "$first" = "$boot" ] && is_number "$second"; then
    since=$second
  elif { echo "$boot $now" >"$first_held"; } 2>/dev/null; then
    since=$now
  else
    since=0
  fi
  [ "$renewed" -le "$since" ] || since=$renewed
  left=$((since + limit - now))
  [ "$left" -gt 0 ]
}

fail() {
  printf '{"cniVersion":"%s","code":%s,"msg":"%s"}\\n' "$version" "$1" "$2"
  exit 1
}

if [ "$1" = remove ]; then
  remove_gate
  exit
fi
if [ -z "$CNI_COMMAND" ]; then
  echo "This is a CNI plugin. To remove it, run: $plugin remove" >&2
  exit 2
fi

read_config
read_words "$record"
state=$first
case $CNI_COMMAND in
  VERSION)
    # The result is passed on unread, so the runtime's own version is supported too.
    known='"0.1.0","0.2.0","0.3.0","0.3.1","0.4.0","1.0.0","1.1.0"'
    case $known in *"\\"$version\\""*) ;; *) known="$known,\\"$version\\"" ;; esac
    printf '{"cniVersion":"%s","supportedVersions":[%s]}\\n' "$version" "$known"
    exit
    ;;
  ADD)
    [ -n "$result" ] || fail 7 "ringwall-gate must follow a network plugin"
    if [ "$state" != off ]; then
      read_words "$boot_id"
      boot=$first
      [ -d "\${called%/*}" ] || mkdir "\${called%/*}" 2>/dev/null
      { echo "$boot $network" >"$called"; } 2>/dev/null
      if ! is_exempt && must_wait; then
        fail 11 "Ringwall has not loaded this node's rules yet; if no agent runs, pods start in $left s"
      fi
    fi
    printf '%s\\n' "$result"
    ;;
  DEL) ;;
  # A failed STATUS would make the node NotReady, and stop the exempt pods too.
  *) exit 0 ;;
esac
# Once the gate is turned off, no installer runs.
[ "$state" != off ] || remove_gate >/dev/null 2>&1
exit 0
`;
