# All machines share one bridge in the hub. Pod addresses are routed, with no overlay and no NAT.

in_network() { nsenter --net="/run/netns/$prefix-$1" "${@:2}"; }
has_network() { [ -e "/run/netns/$prefix-$1" ]; }

create_network() {
  ip netns add "$prefix-$1"
  in_network "$1" ip link set lo up
  in_network "$1" sysctl -qw net.ipv6.conf.{all,default}.accept_dad=0
}

remove_network() {
  has_network "$1" || return 0
  in_network hub ip link del "$1" 2>/dev/null || true
  ip netns del "$prefix-$1"
}

create_bridge() {
  create_network hub
  in_network hub ip -batch - <<END
link add lan address 02:00:00:00:00:01 type bridge
link set lan up
address add 10.200.0.1/24 dev lan
address add fd00:200::1/64 dev lan
END
}

# connect_machine NAME NUMBER: the number ends the machine's addresses. The MAC address is fixed,
# so that the neighbour caches of other machines stay valid across a reboot.
connect_machine() {
  local name=$1 number=$2
  create_network "$name"
  in_network hub ip -batch - <<END
link add $name type veth peer eth0 address $(printf '02:00:00:00:01:%02x' "$number") netns $prefix-$name
link set $name master lan up
END
  in_network "$name" ip -batch - <<END
link set eth0 up
address add 10.200.0.$number/24 dev eth0
address add fd00:200::$number/64 dev eth0
route add default via 10.200.0.1
route add default via fd00:200::1
END
}

# route_pods NUMBER: gives every other machine a route to the pods of this node.
route_pods() {
  local number=$1 name
  for name in hub outside $(machines 'node*'); do
    [ "$name" != "node$number" ] && has_network "$name" || continue
    in_network "$name" ip route replace "10.244.$number.0/24" via "10.200.0.$((10 + number))"
    in_network "$name" ip route replace "fd00:244:$number::/64" via "fd00:200::$((10 + number))"
  done
}
