/** The networks and containers of the host. Only the project `shop` is ever admitted. */
import type { EngineType } from "../../../../support/kernel/container-host.ts";

export interface Variant {
  readonly type: EngineType;
  readonly kind: "Docker" | "Podman";
  /** The commands that build an image. */
  readonly builders: Readonly<Record<string, string>>;
}

/** The host's LAN bridge also carries its connection to NATS. Its second link leads to the machine `outside`. */
export const LAN = { host: "10.1.0.11", neighbour: "10.1.0.99" } as const;
export const WAN = {
  host: "192.0.2.1",
  host6: "fd00:2::1",
  outside: "192.0.2.2",
  outside6: "fd00:2::2",
} as const;

/**
 * A network with the bystanders `NAME-a` and `NAME-b`. The second publishes a port, has a second address, and
 * routes to the machine `NAME-behind`.
 */
export interface Place {
  readonly name: string;
  readonly bridge: string | undefined;
  /** The enforced service that is on it too. It has the addresses .50 and ::50, and gives itself .250, here and in `routed`. */
  readonly enforced: string | undefined;
  readonly isDefault: boolean;
  readonly v4: string;
  readonly v6: string;
  readonly a: string;
  readonly b: string;
  readonly second: string;
  /** The first three bytes of the network behind the router, which is .1 there, and the machine .2. */
  readonly routed: string;
  readonly port: number;
}

export function placesOf({ kind }: Variant): Place[] {
  const places = [
    { name: "own" },
    { name: "shared", enforced: "db" },
    { name: "named", bridge: "apps0" },
    { name: "named-shared", bridge: "apps1", enforced: "cache" },
    {
      name: kind === "Docker" ? "bridge" : "podman",
      v4: kind === "Docker" ? "172.17.0" : "10.88.0",
    },
  ];
  return places.map(({ name, bridge, enforced, v4: given }, index) => {
    const isDefault = given !== undefined;
    const v4 = given ?? `10.20.${index}`;
    // Docker's default network takes no fixed address, and hands them out in order.
    const [a, b] = isDefault ? [`${v4}.2`, `${v4}.3`] : [`${v4}.100`, `${v4}.101`];
    const rest = { second: `${v4}.200`, routed: `10.30.${index}`, port: 8000 + index };
    return { name, bridge, enforced, isDefault, v4, v6: `fd20:${index}:`, a, b, ...rest };
  });
}

/** `web` may call the other services, and `db` may call nothing. */
export const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
---
kind: Ruleset
name: from-web
scope: compose/project=shop
rules: [{ peers: [{ workloads: compose/service=web }], entries: [tcp/80] }]
---
kind: Ruleset
name: no-calls
scope: compose/service=db|cache
outbound: []
`;

/** Returns the script that makes the networks and containers. It runs in a folder with the files of a build. */
export function engineScript(variant: Variant): string {
  const isDocker = variant.kind === "Docker";
  const option = "-o com.docker.network.bridge";
  const onLan = isDocker
    ? `${option}.enable_ip_masquerade=false`
    : "-o mode=unmanaged --disable-dns";
  const [build] = Object.values(variant.builders);
  const places = placesOf(variant).map(
    ({ name, bridge, enforced, isDefault, v4, v6, a, b, port }) => {
      if (isDefault) return `run ${name}-a ${name}; run ${name}-b ${name} -p ${port}:80`;
      return `docker network create --ipv6 --subnet ${v4}.0/24 --subnet ${v6}:/64 ${bridge ? `${option}.name=${bridge}` : ""} ${name}
      run ${name}-a ${name} --ip ${a} --ip6 ${v6}:100 $(of other a)
      run ${name}-b ${name} --ip ${b} --ip6 ${v6}:101 -p ${port}:80 --network-alias alias
      ${enforced ? `run ${enforced} ${name} --ip ${v4}.50 --ip6 ${v6}:50 -p ${port + 100}:80 $(of shop ${enforced})` : ""}`;
    },
  );
  return `of() { echo --label com.docker.compose.project=$1 --label com.docker.compose.service=$2; }
    run() {
      name=$1 network=$2; shift 2
      docker run -d --name $name --network $network "$@" \${image:-peer} perl /serve.pl $name
    }
    ${places.join("\n")}
    run web shared $(of shop web); docker network connect named-shared web

    docker network create --subnet 10.1.0.0/16 --gateway ${LAN.host} --ip-range 10.1.200.0/24 ${option}.name=lan0 ${onLan} lan
    run on-lan lan --ip 10.1.200.100
    run edge lan --ip 10.1.200.50 $(of shop edge)
    docker network create -d macvlan -o parent=wan0 --subnet 192.0.2.0/24 --gateway 192.0.2.254 direct
    run on-macvlan direct --ip 192.0.2.100

    run two-own own -p 8200:80; docker network connect named two-own
    run two-shared own -p 8201:80; docker network connect shared two-shared
    docker network create --internal --subnet 10.21.0.0/24 internal
    run internal-a internal; run internal-b internal --ip 10.21.0.101
    docker network create ${isDocker ? `${option}.enable_icc=false` : "-o isolate=true"} --subnet 10.22.0.0/24 apart
    run apart-a apart; run apart-b apart --ip 10.22.0.101 -p 8202:80
    docker run -d --name sidecar --network container:shared-a $(of other sidecar) peer busybox sleep 9999
    run on-loopback own -p 127.0.0.1:8203:80 -p 7001:7000/udp

    rebuild() { echo $1 >version; ${build} -q -t rebuilt -f rebuilt .; }
    rebuild 1; image=rebuilt
    run rebuilt-own own -p 8204:80 $(of other built); run rebuilt-shared shared -p 8205:80 $(of other built)
    rebuild 2`;
}
