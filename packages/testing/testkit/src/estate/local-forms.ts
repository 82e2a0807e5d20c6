import type { WorkloadSpec } from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import { Protocol } from "@ringwall/wire";
import type { SeededRandom } from "./seeded-random.ts";

const SUBNETS = ["0.0.0.0/1", "10.0.0.0/8", "10.0.0.0/30", "::/0"];

/** Makes a workload a host with some private and some routed bridges. */
function withBridges({ host: _, ...spec }: WorkloadSpec, chance: SeededRandom): WorkloadSpec {
  const bridgeAddresses = spec.addresses.filter(() => chance.happens(0.4));
  const routedBridges = bridgeAddresses.filter(() => chance.happens(0.3));
  return { ...spec, bridgeAddresses, routedBridges, privateSubnets: chance.some(SUBNETS, 2) };
}

/** Often makes a workload a guest of one of `hosts`, with local addresses and published ports. */
export function asLocalGuest(
  { local: _, ...spec }: WorkloadSpec,
  hosts: readonly [WorkloadSpec["id"], ...string[]],
  chance: SeededRandom,
): WorkloadSpec {
  if (chance.happens(0.3)) return spec;
  if (hosts.includes(spec.id) && chance.happens(0.6)) return withBridges(spec, chance);
  const host = chance.pick(hosts);
  // A record never has one address in two spellings, or a local one that belongs to a bridge.
  const isBridge = (address: string) =>
    spec.bridgeAddresses?.some((each) => normalizeCidr(each) === normalizeCidr(address));
  const chosen = spec.addresses.filter((each) => !isBridge(each) && chance.happens(0.8));
  const addresses = spec.addresses.filter((each) =>
    chosen.some((one) => normalizeCidr(one) === normalizeCidr(each)),
  );
  if (addresses.length === 0) return { ...spec, host };
  const publishedPorts = spec.rows
    .flatMap(({ port, ports }) => [port, ...ports])
    .filter(() => chance.happens(0.7))
    .map((port) => ({
      protocol: chance.happens(0.8) ? Protocol.TCP : Protocol.UDP,
      hostAddress: chance.pick(["0.0.0.0", "0.0.0.0", "::", ...addresses]),
      hostPort: chance.between(30_000, 30_002),
      port,
      addresses: addresses.filter(() => chance.happens(0.8)),
    }));
  return { ...spec, host, local: { addresses, mayBeRouted: chance.happens(0.4), publishedPorts } };
}
