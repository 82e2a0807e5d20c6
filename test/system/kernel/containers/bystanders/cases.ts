/** Everything that the differential test tries. */
import { LAN, type Place, placesOf, type Variant, WAN } from "./layout.ts";

/** A call from the network namespace of a container or machine. The ports 7000 and 7001 are UDP. */
export interface Call {
  readonly from: string;
  readonly to: string;
  readonly address: string;
  readonly port: number;
  readonly source?: string;
}

/** A script on the host, which succeeds if its call is answered. `$GET URL` calls, and `$ID` is new each time. */
export interface Script {
  readonly script: string;
}

export type Case = (Call | Script) & {
  /** Who closes it. `engine`: also without Ringwall. `ringwall`: only while `shop` is enforced. Default: nobody. */
  readonly closedBy?: "engine" | "ringwall";
};

type Cases = Record<string, Case>;

/** Stands for the link-local address of the container that is called. */
export const LINK_LOCAL = "link-local";
const UDP = 7000;
const call = (from: string, to: string, address: string, port = 80): Call => ({
  from,
  to,
  address,
  port,
});
const out = (from: string): Call => call(from, "outside", WAN.outside);
const job = (flags: string, target: string): Script => ({
  script: `docker run --rm ${flags} peer $GET http://${target}`,
});
const denied = (each: Call | Script): Case => ({ ...each, closedBy: "ringwall" });
const blocked = (each: Call): Case => ({ ...each, closedBy: "engine" });

/** A build whose RUN step calls `outside`. */
export const build = (builder: string, flags = ""): Script => ({
  script: `${builder} -q --no-cache ${flags} --build-arg GET="$GET" -f calling .`,
});

export function casesOf(variant: Variant): Cases {
  const places = placesOf(variant).flatMap((place) => {
    const cases = {
      ...everywhere(place),
      ...(variant.kind === "Docker" && onDocker(place)),
      ...(!place.isDefault && onUserNetwork(place)),
      ...(!place.isDefault && !place.bridge && withEngine(place, variant)),
      ...ofEnforced(place),
    };
    return Object.entries(cases).map(([title, each]) => [`${place.name}: ${title}`, each]);
  });
  const builds = Object.entries(variant.builders).map(([name, builder]) => [
    `a build with ${name}`,
    build(builder),
  ]);
  return { ...Object.fromEntries([...places, ...builds]), ...ofHost(variant) };
}

function everywhere({ name, v4, b: address, second, routed, port }: Place): Cases {
  const [a, b, behind] = [`${name}-a`, `${name}-b`, `${name}-behind`];
  return {
    "to a neighbour": call(a, b, address),
    "to a neighbour over UDP": call(a, b, address, UDP),
    "multicast to a neighbour": call(a, b, "239.1.2.3", UDP),
    "to the outside": out(a),
    "to the host": call(a, "host", `${v4}.1`),
    "from the host": call("host", b, address),
    "a published port from the outside": call("outside", b, WAN.host, port),
    "a published port from the host": call("host", b, "127.0.0.1", port),
    "a neighbour's published port": call(a, b, WAN.host, port),
    "a second address from the host": call("host", b, second),
    "a second address from a neighbour": call(a, b, second),
    "from a second address to the outside": { ...out(b), source: second },
    "behind a router from the host": call("host", behind, `${routed}.2`),
    "behind a router from a neighbour": call(a, behind, `${routed}.2`),
    "from behind a router to the outside": out(behind),
    "a short job": job(`--network ${name}`, address),
  };
}

/** With Podman, these fail without Ringwall too. */
function onDocker({ name, port }: Place): Cases {
  const [a, b] = [`${name}-a`, `${name}-b`];
  return {
    "broadcast to a neighbour": call(a, b, "255.255.255.255", UDP),
    "its own published port": call(b, b, WAN.host, port),
  };
}

function onUserNetwork({ name, v4, v6, port }: Place): Cases {
  const [a, b] = [`${name}-a`, `${name}-b`];
  return {
    "to a neighbour over IPv6": call(a, b, `${v6}:101`),
    "to a neighbour's link-local address": call(a, b, LINK_LOCAL),
    "IPv6 multicast to a neighbour": call(a, b, "ff02::1%eth0", UDP),
    "the subnet's broadcast to a neighbour": call(a, b, `${v4}.255`, UDP),
    "to the outside over IPv6": call(a, "outside", WAN.outside6),
    "from the host over IPv6": call("host", b, `${v6}:101`),
    "a published port over IPv6": call("outside", b, WAN.host6, port),
  };
}

/** These start containers, which is slow, so they leave out the networks that differ only by their bridge's name. */
function withEngine({ name, b: address }: Place, { kind, builders }: Variant): Cases {
  const a = `${name}-a`;
  const buildHere = build(builders.classic ?? builders.Buildah ?? "", `--network ${name}`);
  const remove = `docker rm --force ${kind === "Podman" ? "--time 0" : ""}`;
  return {
    "to an alias, by the engine's DNS": { script: `docker exec ${a} $GET http://alias` },
    "a container that joins and leaves": {
      script: `docker run -d --name $ID --network apart peer busybox sleep 999; trap "${remove} $ID" EXIT
        docker network connect ${name} $ID; docker exec $ID $GET http://${address}
        docker network disconnect ${name} $ID; docker exec $ID $GET http://${WAN.outside}`,
    },
    "a build": buildHere,
  };
}

function ofEnforced({ name, v4, v6, b, second, routed, port, enforced }: Place): Cases {
  if (enforced === undefined) return {};
  const a = `${name}-a`;
  const own = `${v4}.250`;
  return {
    "an allowed call to the enforced": call("web", enforced, `${v4}.50`),
    "from the enforced, which may call out": call("web", `${name}-b`, b),
    "from the enforced, which may call out, to a second address": call("web", `${name}-b`, second),
    "to the enforced": denied(call(a, enforced, `${v4}.50`)),
    "to the enforced over IPv6": denied(call(a, enforced, `${v6}:50`)),
    "to the enforced's link-local address": denied(call(a, enforced, LINK_LOCAL)),
    "to the enforced by multicast": denied(call(a, enforced, "239.1.2.3", UDP)),
    "to the enforced by broadcast": denied(call(a, enforced, `${v4}.255`, UDP)),
    "to the enforced's published port": denied(call("outside", enforced, WAN.host, port + 100)),
    "to the enforced's second address": denied(call(a, enforced, own)),
    "to the enforced from a second address": denied({
      ...call(`${name}-b`, enforced, `${v4}.50`),
      source: second,
    }),
    "to the enforced from behind a router": denied(call(`${name}-behind`, enforced, `${v4}.50`)),
    "to the enforced from a short job": denied(job(`--network ${name}`, `${v4}.50`)),
    "to the enforced's address outside the subnet": denied(call(a, enforced, `${routed}.250`)),
    "from the enforced's address outside the subnet": denied({
      ...out(enforced),
      source: `${routed}.250`,
    }),
    "from the enforced to the outside": denied(out(enforced)),
    "from the enforced's second address to the outside": denied({ ...out(enforced), source: own }),
    "from the enforced's second address to a neighbour": denied({
      ...call(enforced, `${name}-b`, b),
      source: own,
    }),
    "from the enforced to a link-local address": denied(call(enforced, `${name}-b`, LINK_LOCAL)),
  };
}

function ofHost({ kind }: Variant): Cases {
  // Docker's option separates the containers of the network, and Podman's only separates networks.
  const apart = call("apart-a", "apart-b", "10.22.0.101");
  return {
    "LAN: to the host's SSH port": call("neighbour", "host", LAN.host, 22),
    "LAN: to another port of the host": call("neighbour", "host", LAN.host),
    "LAN: to the host over IPv6": call("neighbour", "host", "fd00:1::11"),
    "LAN: from the host": call("host", "neighbour", LAN.neighbour),
    "LAN: to a container": call("neighbour", "on-lan", "10.1.200.100"),
    "LAN: from a container": call("on-lan", "neighbour", LAN.neighbour),
    "LAN: multicast to a container": call("neighbour", "on-lan", "239.1.2.3", UDP),
    "LAN: to the enforced": denied(call("neighbour", "edge", "10.1.200.50")),
    "macvlan: to a container": call("outside", "on-macvlan", "192.0.2.100"),
    "macvlan: from a container": out("on-macvlan"),
    "two networks: a published port": call("outside", "two-own", WAN.host, 8200),
    "two networks: to the outside": out("two-own"),
    "two networks, one shared: a published port": call("outside", "two-shared", WAN.host, 8201),
    "two networks, one shared: to the outside": out("two-shared"),
    "internal: to a neighbour": call("internal-a", "internal-b", "10.21.0.101"),
    "internal: to the outside": blocked(out("internal-a")),
    "isolated: to a neighbour": kind === "Docker" ? blocked(apart) : apart,
    "isolated: a published port": call("outside", "apart-b", WAN.host, 8202),
    "a port on loopback from the host": call("host", "on-loopback", "127.0.0.1", 8203),
    "a port on loopback from the outside": blocked(call("outside", "on-loopback", WAN.host, 8203)),
    "a published UDP port": call("outside", "on-loopback", WAN.host, UDP + 1),
    "another network's published port": call("own-a", "shared-b", WAN.host, 8001),
    "a rebuilt image": call("outside", "rebuilt-own", WAN.host, 8204),
    "a rebuilt image on a shared network": call("outside", "rebuilt-shared", WAN.host, 8205),
    "in another container's network": { script: `docker exec sidecar $GET http://${WAN.outside}` },
    "a job in another container's network": job("--network container:shared-a", WAN.outside),
    "a job in the host's network": job("--network host", "10.20.1.101"),
    "a job that calls host-gateway": job(
      "--network shared --add-host gateway:host-gateway",
      "gateway",
    ),
    "a new network": {
      script: `docker network create $ID; trap "docker network rm $ID" EXIT
        ${job("--network $ID", WAN.outside).script}`,
    },
  };
}
