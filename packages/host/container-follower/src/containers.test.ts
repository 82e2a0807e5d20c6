import { Protocol } from "@ringwall/wire";
import { describe, expect, test } from "vitest";
import { describeContainers } from "./containers.ts";
import type { ContainerDetails, Labels } from "./engine-api.ts";
import type { InspectedContainer } from "./inspect.ts";
import { readLabels } from "./labels.ts";
import { readDockerNetwork } from "./networks.ts";

const BUILT = { "com.docker.compose.project": "shop", "com.docker.compose.service": "web" };
const COMPOSED = { ...BUILT, "com.docker.compose.config-hash": "1" };
const WEB = { project: "shop", service: "web" };

describe("labels", () => {
  const name = (labels: Labels, image: Labels) => readLabels({ ...image, ...labels }, image).name;

  test("Compose's labels name its containers, also those of an image that it built", () => {
    expect(name(COMPOSED, {})).toMatchObject(WEB);
    expect(name(COMPOSED, BUILT)).toMatchObject(WEB);
    expect(name({ ...COMPOSED, "com.docker.compose.config-hash": "2" }, COMPOSED)).toMatchObject(
      WEB,
    );
  });

  test.each([BUILT, COMPOSED, { "ringwall.io/guest": "db" }])(
    "inherited %o gives no name",
    (image) => {
      expect(name({ other: "label" }, image)).toBeUndefined();
    },
  );

  test("an image cannot rename or describe a service", () => {
    const image = {
      "ringwall.io/guest": "db",
      "ringwall.io/services": "shop/db",
      "endpoint.aether.io/weight": "9",
    };
    const read = readLabels({ ...image, ...COMPOSED }, image);
    expect(read).toMatchObject({ name: WEB, services: [] });
    expect(read.annotations).toEqual({});
  });

  test("a service's own labels describe it, but `compose run` serves nothing", () => {
    const annotations = { "endpoint.aether.io/port": "80", "metadata.endpoint.aether.io/v": "2" };
    const labels = { ...COMPOSED, ...annotations, "ringwall.io/services": "shop/a, shop/b" };
    expect(readLabels(labels, {})).toMatchObject({ services: ["shop/a", "shop/b"], annotations });
    const run = readLabels({ ...labels, "com.docker.compose.oneoff": "True" }, {});
    expect(run).toMatchObject({ name: WEB, services: [] });
  });
});

describe("networks", () => {
  const subnets = ["172.18.0.0/16", "fd00::/64", "2001:db8::/64"];
  const local = (options: Labels, apiMinor: number, Internal = false) => {
    const entries = Object.entries(options);
    const Options = Object.fromEntries(
      entries.map(([k, v]) => [`com.docker.network.bridge.${k}`, v]),
    );
    const IPAM = { Config: subnets.map((Subnet) => ({ Subnet })) };
    const network = { Id: "1", Name: "n", Driver: "bridge", IPAM, Options, Internal };
    return readDockerNetwork(network, apiMinor).bridge?.localSubnets;
  };

  test("a subnet is local unless Docker routes it", () => {
    expect(local({}, 47)).toEqual(subnets);
    expect(local({}, 41)).toEqual(subnets.slice(0, 2));
    expect(local({ gateway_mode_ipv6: "routed" }, 47)).toEqual(subnets.slice(0, 1));
    expect(local({ enable_ip_masquerade: "false" }, 47)).toEqual([]);
    expect(local({ enable_ip_masquerade: "false" }, 47, true)).toEqual(subnets);
  });
});

describe("containers", () => {
  const networks = ["bridge", "macvlan", "ipvlan", "overlay", "null"].map((Driver) =>
    readDockerNetwork({ Id: Driver, Name: Driver === "null" ? "none" : Driver, Driver }, 47),
  );
  const attached = { bridge: { IPAddress: "172.18.0.2", EndpointID: "1" } };
  const inspected = (
    Id: string,
    NetworkMode: string,
    NetworkSettings: ContainerDetails["NetworkSettings"] = { Networks: attached },
    Labels: Labels = COMPOSED,
  ): InspectedContainer => {
    const State = { Status: "running", StartedAt: "1" };
    const rest = { Image: "1", Config: { Labels }, HostConfig: { NetworkMode }, NetworkSettings };
    return { details: { Id, Name: `/${Id}`, State, ...rest }, imageLabels: {} };
  };
  const one = (container: InspectedContainer) => describeContainers([container], networks)[0];

  test.each(["macvlan", "ipvlan", "overlay"])("one on a %s network is unprotected", (driver) => {
    const Networks = { ...attached, [driver]: { IPAddress: "10.0.0.9" } };
    expect(one(inspected("a", "bridge", { Networks }))).toMatchObject({
      addresses: ["172.18.0.2"],
      unprotected: `${driver} network`,
    });
  });

  test.each([
    ["host", "host network"],
    ["slirp4netns:mtu=1500", "slirp4netns network"],
    ["ns:/run/netns/x", "external network"],
    ["none", ""],
  ])("the network mode %s has no address", (mode, unprotected) => {
    const container = inspected("a", mode, { Networks: { none: {} } });
    expect(one(container)).toMatchObject({ addresses: [], unprotected });
  });

  test("one in another's network namespace is protected only as the same guest", () => {
    const other = { "ringwall.io/guest": "tool" };
    const all = [
      inspected("a1", "bridge"),
      inspected("b", "container:a1"),
      inspected("c", "container:a", { Networks: attached }, other),
      inspected("d", "container:gone"),
    ];
    expect(describeContainers(all, networks).slice(1)).toMatchObject([
      { addresses: [], unprotected: "" },
      { addresses: [], unprotected: "shares the network and the rules of a1" },
      { addresses: [], unprotected: "shares the network of a stopped container" },
    ]);
  });

  test("one in the network of another service of its project counts as that service", () => {
    const service = (name: string) => ({ ...COMPOSED, "com.docker.compose.service": name });
    const sharer = inspected(
      "b",
      "container:a",
      {},
      { ...service("torrent"), "ringwall.io/services": "shop/t" },
    );
    const all = [
      inspected("a", "bridge"),
      sharer,
      inspected("c", "container:b", {}, service("ui")),
    ];
    const covered = { name: WEB, addresses: [], services: [], unprotected: "", networkOwner: "a" };
    expect(describeContainers(all, networks).slice(1)).toMatchObject([
      { ...covered, coveredName: { service: "torrent" } },
      { ...covered, coveredName: { service: "ui" } },
    ]);
    const onHost = describeContainers([sharer, inspected("a", "host")], networks);
    expect(onHost[0]).toMatchObject({ name: WEB, unprotected: "host network" });
    expect(one(sharer)?.name).toBeUndefined();
  });

  const altered = (
    labels: Labels,
    imageLabels: Labels | undefined,
    more = {},
  ): InspectedContainer => {
    const { details } = inspected("b", "bridge", { Networks: attached }, labels);
    return { details: { ...details, ...more }, imageLabels };
  };

  test("one whose image is gone keeps its address, and a name that Compose has provably given", () => {
    const proven = { ...COMPOSED, "com.docker.compose.image": "1" };
    expect(one(altered(proven, undefined))).toMatchObject({ name: WEB, lacksImage: false });
    const serving = one(altered({ ...proven, "ringwall.io/services": "shop/web" }, undefined));
    expect(serving).toMatchObject({ name: WEB, services: [], lacksImage: true });
    const committed = { ...COMPOSED, "com.docker.compose.image": "0" };
    for (const labels of [COMPOSED, committed, { ...proven, "ringwall.io/guest": "db" }]) {
      const container = one(altered(labels, undefined));
      expect(container).toMatchObject({
        addresses: ["172.18.0.2"],
        unprotected: "",
        lacksImage: true,
      });
      expect([container?.name, container?.claims.at(-1)]).toMatchObject([undefined, WEB]);
    }
  });

  test("a hook has its service's name and serves nothing, but a borrower of volumes has no name", () => {
    const beside = (container: InspectedContainer) =>
      describeContainers([container], networks, [inspected("a", "bridge"), container])[0];
    const hook = {
      ...BUILT,
      "com.docker.compose.hook": "pre_start",
      "ringwall.io/services": "shop/a",
    };
    expect(one(altered(hook, BUILT))).toMatchObject({ name: WEB, services: [] });
    expect(one(altered(hook, hook))?.name).toBeUndefined();
    const HostConfig = { VolumesFrom: ["a"] };
    expect(beside(altered(BUILT, BUILT, { HostConfig }))).toMatchObject({
      name: WEB,
      services: [],
    });
    expect(beside(altered(BUILT, BUILT, { HostConfig, Image: "2" }))?.name).toBeUndefined();
    expect(beside(altered(BUILT, BUILT))?.name).toBeUndefined();
  });

  test("a port without a host address is published in both families", () => {
    const Ports = { "53/udp": [{ HostIp: "", HostPort: "5353" }], "80/tcp": null };
    const port = { protocol: Protocol.UDP, hostPort: 5353, port: 53, addresses: ["172.18.0.2"] };
    expect(
      one(inspected("a", "bridge", { Networks: attached, Ports }))?.publishedPorts,
    ).toMatchObject([
      { ...port, hostAddress: "0.0.0.0" },
      { ...port, hostAddress: "::" },
    ]);
  });

  test("joining a network again begins a new run", () => {
    const Networks = { bridge: { ...attached.bridge, EndpointID: "2" } };
    const { run } = one(inspected("a", "bridge")) ?? {};
    expect(one(inspected("a", "bridge"))?.run).toBe(run);
    expect(one(inspected("a", "bridge", { Networks }))?.run).not.toBe(run);
  });
});
