/** Reports what the hosts' source checks have dropped, where they fall short, and the guests that skip them. */
import { type Check, listed, MAX_LISTED, ok, warn } from "@ringwall/host-setup/check";
import {
  describeSourceDrops,
  EnforcementMode,
  isRoutingDrop,
  readHostFacts,
  type WorkloadStatus,
} from "@ringwall/wire";

const GUIDE = "docs/setup/guests.md#source-checks";

export function sourceChecks(statuses: readonly WorkloadStatus[]): Check[] {
  const all = statuses.flatMap(({ workload, host, sourceDrops }) =>
    sourceDrops.map((drops) => ({
      sender: host === "" ? `an unknown sender on ${workload}` : workload,
      drops,
    })),
  );
  const byKind = Map.groupBy(
    all.sort((a, b) => Number(b.drops.packets - a.drops.packets)),
    ({ drops }) => drops.kind,
  );
  const warnings = [...byKind.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const more =
      others.length === 0 ? "" : `; also for ${listed(others.map(({ sender }) => sender))}`;
    const found = `${first.sender}: ${describeSourceDrops(first.drops)}${more}`;
    return isRoutingDrop(first.drops)
      ? warn(
          "unrouted sources",
          found,
          `if the guest needs them, route the address to that link; see ${GUIDE}`,
        )
      : warn(
          "forged sources",
          found,
          `quarantine the sender, or exempt it if it is a router; see ${GUIDE}`,
        );
  });
  const exempt = [...Map.groupBy(statuses, ({ facts }) => readHostFacts(facts).anySource)]
    .filter(([guests]) => guests !== "")
    .slice(0, MAX_LISTED)
    .map(([guests, hosts]) =>
      ok("any source", `${guests} on ${listed(hosts.map(({ workload }) => workload))}`),
    );
  return [...warnings, ...uncheckedHosts(statuses), ...learningBridges(statuses), ...exempt];
}

/** A forged address matters once any workload is enforced. The checks of a cluster name its pods. */
function uncheckedHosts(statuses: readonly WorkloadStatus[]): Check[] {
  const enforced = statuses.filter(({ mode }) => mode === EnforcementMode.ENFORCED);
  const withGuests = new Set(statuses.map(({ host }) => host));
  const checking = new Set(enforced.map(({ host }) => host));
  const hosts = statuses
    .filter(({ facts }) => {
      const { guestSource, takesOnlyPods, alwaysClosesUnknown } = readHostFacts(facts);
      return guestSource !== undefined && !takesOnlyPods && !alwaysClosesUnknown;
    })
    .map(({ workload }) => workload)
    .filter((id) => withGuests.has(id) && !checking.has(id));
  if (enforced.length === 0 || hosts.length === 0) return [];
  const found = `the guests of ${listed(hosts)} can forge another workload's address`;
  return [warn("unchecked sources", found, `enforce a guest on each such host; see ${GUIDE}`)];
}

function learningBridges(statuses: readonly WorkloadStatus[]): Check[] {
  const bridges = statuses.flatMap(({ workload, facts }) => {
    const names = readHostFacts(facts).learningBridges;
    return names === "" ? [] : `${names} on ${workload}`;
  });
  if (bridges.length === 0) return [];
  return [
    warn(
      "bridge learning",
      `a guest with raw sockets can draw a neighbour's frames: ${listed(bridges)}`,
      `run \`ip link set BRIDGE type bridge no_linklocal_learn 1\` there; see ${GUIDE}`,
    ),
  ];
}
