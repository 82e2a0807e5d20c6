import { containsCidr } from "@ringwall/policy";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { FleetNetworks, MAX_FLEET_NETWORKS, publicPrefixesOf } from "./fleet-networks.ts";

const DAY_S = 86_400;
const host = (addresses: string[], guestNetworks: string[] = []) =>
  publicPrefixesOf({ addresses, guestNetworks, host: "", node: "" });
const pod = (...addresses: string[]) =>
  publicPrefixesOf({ addresses, guestNetworks: [], host: "", node: "node" });

function fleetOf(workloads: readonly (readonly string[])[]): FleetNetworks {
  const fleet = new FleetNetworks();
  for (const prefixes of workloads) fleet.change([], prefixes, 0);
  return fleet;
}

it("lists a host's IPv4 address, a guest's /24 and an IPv6 link, but no range that hosts know", () => {
  expect(host(["10.0.0.1", "203.0.113.7", "2001:db8:1:2::7", "fd00::7", "junk"])).toEqual([
    "203.0.113.7/32",
    "2001:db8:1:2::/64",
  ]);
  expect(pod("198.51.100.7", "240.0.1.2")).toEqual(["198.51.100.0/24"]);
});

it("lists a node's pod CIDRs before it has pods, unless they are much of the internet", () => {
  const cidrs = ["198.18.0.0/22", "2001:db8:5::/112", "10.244.0.0/24", "0.0.0.0/0", "2000::/3"];
  expect(host([], cidrs)).toEqual(["198.18.0.0/22", "2001:db8:5::/64"]);
});

it("has two prefixes for the pods of 4,096 nodes, and the same list after another pod starts", () => {
  const podOf = (node: number, at: number) =>
    pod(`11.${node >> 8}.${node & 255}.${at}`, `2001:db8:0:${node.toString(16)}::${at}`);
  const fleet = fleetOf(Array.from({ length: 4096 }, (_, node) => podOf(node, 2)));
  const { list } = fleet;
  expect(list).toEqual({ cidrs: ["11.0.0.0/12", "2001:db8::/52"], omitted: 0 });
  fleet.change([], podOf(7, 3), 0);
  expect(fleet.list).toBe(list);
});

it("widens too many prefixes, but never beyond those by which hosts aggregate", () => {
  const hosts = (addressOf: (at: number) => string) =>
    fleetOf(Array.from({ length: MAX_FLEET_NETWORKS + 4 }, (_, at) => host([addressOf(at)]))).list;
  expect(hosts((at) => `11.0.${at >> 7}.${(at & 127) * 2}`).cidrs).toEqual([
    "11.0.0.0/19",
    "11.0.32.0/24",
  ]);
  const scattered = hosts((at) => `11.${at >> 7}.${(at & 127) * 2}.1`);
  expect(scattered).toMatchObject({ cidrs: { length: MAX_FLEET_NETWORKS }, omitted: 4 });
  expect(scattered.cidrs.every((cidr) => cidr.endsWith("/24"))).toBe(true);
});

it("covers each host once, and no other address", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(31)), (numbers) => {
      const { cidrs } = fleetOf(numbers.map((at) => host([`203.0.113.${at}`]))).list;
      for (let at = 0; at <= 32; at += 1) {
        const covering = cidrs.filter((cidr) => containsCidr(cidr, `203.0.113.${at}/32`));
        expect(covering).toHaveLength(Number(numbers.includes(at)));
      }
    }),
  );
});

it("keeps a prefix until the end of the day after its last workload left", () => {
  const job = pod("198.51.100.7");
  const fleet = fleetOf([job, job]);
  const cidrsOn = (day: number) => {
    fleet.forgetUnused(day * DAY_S);
    return fleet.list.cidrs;
  };
  fleet.change(job, [], DAY_S);
  expect(cidrsOn(5)).toEqual(job);
  fleet.change(job, [], 5.5 * DAY_S);
  expect([cidrsOn(6.9), cidrsOn(7)]).toEqual([job, []]);
});
