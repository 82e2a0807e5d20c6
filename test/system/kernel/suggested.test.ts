import type { Attempt } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ANSWER_MS } from "../../support/kernel/calls.ts";
import { Lab } from "../../support/lab/lab.ts";
import type { ControlPlane } from "../../support/plane/control-plane.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** The role of each workload. OFFICE is a caller that is not a workload. */
const ROLES: Readonly<Record<string, string>> = {
  "web-1": "web",
  "web-2": "web",
  "db-1": "db",
  "db-2": "db",
};
const OFFICE = "office";
const HOSTS = [...Object.keys(ROLES), OFFICE];
const PORTS = [
  ...[80, 443, 5432].map((port) => ({ protocol: "tcp", port }) as const),
  { protocol: "udp", port: 53 },
] as const;

/** Nothing listens on this UDP port, so a datagram to it needs no rule. */
const CLOSED_PORT = 22_601;

const SIMULATED = "kind: Inventory\nname: everything\nselector: app=shop\nmode: simulation\n";

type Family = 4 | 6;
/** A connection: source, destination, port and protocol, and address family. */
type Call = readonly [from: string, to: string, target: string, family: Family];

const CALLS: readonly Call[] = [
  [OFFICE, "web-1", "443/tcp", 4],
  [OFFICE, "web-2", "443/tcp", 6],
  ["web-1", "db-1", "5432/tcp", 4],
  ["web-2", "db-1", "5432/tcp", 6],
  ["web-2", "db-2", "53/udp", 4],
  ["web-1", "db-2", "icmp", 6],
  ["db-1", "db-2", "5432/tcp", 4],
];
const UNHEARD: readonly Call[] = [
  [OFFICE, "db-1", "5432/tcp", 4],
  [OFFICE, "web-1", "80/tcp", 4],
  ["db-1", "web-1", "443/tcp", 6],
  ["web-1", "db-1", "80/tcp", 4],
];

/** One row of `ringwall flows --json`. */
interface Row {
  readonly from: string;
  readonly addresses: readonly string[];
  readonly to: string;
  readonly target: string;
  readonly answer: string;
}
/** The recorded-flow check in the output of `ringwall mode … enforced --json`. */
interface Seen {
  readonly verdict: string;
  readonly broken: readonly { readonly workload: string; readonly target: string }[];
  readonly brokenCount: number;
}

kernelSuite("the rules that `ringwall suggest` writes", () => {
  let lab: Lab;
  let plane: ControlPlane;

  beforeAll(async () => {
    const agent = { args: ["--flow-interval-ms", "1000"] };
    const workloads = Object.entries(ROLES).map(
      ([id, role]) => [id, { labels: `app=shop role=${role}`, agent }] as const,
    );
    const hosts = { ...Object.fromEntries(workloads), [OFFICE]: {} };
    lab = await Lab.start({ hosts, ports: PORTS, documents: SIMULATED });
    plane = lab.plane;
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  const attempt = (to: string, target: string, family: Family, source?: string): Attempt => {
    const [port = "", protocol = port] = target.split("/");
    return {
      protocol: protocol as Attempt["protocol"], // Targets use the `ringwall flows` format.
      port: Number(port) || 0,
      address: lab.host(to).address(family),
      ...(source === undefined ? {} : { source }),
    };
  };
  const outcomes = (calls: readonly Call[], waitMs?: number) =>
    Promise.all(
      calls.map(([from, to, target, family]) =>
        lab.host(from).peer.try(attempt(to, target, family), waitMs),
      ),
    );
  const recorded = async () => {
    const { flows } = JSON.parse(await plane.must(["flows", "--json"])) as { flows: Row[] };
    return flows.filter(({ answer }) => answer !== "UNANSWERED");
  };
  const enforce = async (...more: readonly string[]) => {
    const mode = [
      "mode",
      "app=shop",
      "enforced",
      "--expect",
      `${Object.keys(ROLES).length}`,
      "--json",
    ];
    return (JSON.parse(await plane.must([...mode, ...more])) as { seen: Seen }).seen;
  };

  it("admit every recorded flow, and deny unrelated ones", { timeout: 240_000 }, async () => {
    const table = ["nft", "list", "table", "inet", "ringwall_seen"];
    for (const id of Object.keys(ROLES)) {
      const isCounting = () =>
        lab
          .host(id)
          .run(...table)
          .then(Boolean, () => false);
      await eventually(`the kernel of ${id} counts`, isCounting);
    }
    expect(new Set(await outcomes(CALLS, ANSWER_MS))).toEqual(new Set(["open"]));
    expect(await outcomes([[OFFICE, "db-1", `${CLOSED_PORT}/udp`, 4]])).not.toContain("open");
    const isListed = (rows: readonly Row[], [from, to, target]: Call) =>
      rows.some((row) => row.to === to && row.target === target && isFrom(lab, row, from));
    const rows = await eventually("every call is recorded", recorded, (found) =>
      CALLS.every((call) => isListed(found, call)),
    );

    const blind = await enforce("--dry-run");
    expect(blind).toMatchObject({ verdict: "unsafe", brokenCount: rows.length });

    const suggested = await plane.must(["suggest", "app=shop"]);
    // Only db-1 called db-2, but their labels are the same.
    expect(suggested).toContain("# opens 2 pairs, 1 seen\n");
    expect(suggested).not.toContain(`${CLOSED_PORT}`);
    const grouped = await plane.must(["suggest", "role=db", "--group-by", "app"]);
    expect(grouped).toContain("scope: app=shop role=db\n");
    expect(grouped).toContain("- peers: [app=shop]\n");
    await plane.must(["apply", "-f", "-"], suggested);
    const seen = await enforce("--wait=60");
    // The verdict is unknown because the agents have run for less than the week that is checked.
    expect(seen).toMatchObject({ verdict: "unknown", broken: [], brokenCount: 0 });

    for (const id of Object.keys(ROLES)) await lab.host(id).forgetFlows();
    for (const { from, to, target, addresses } of rows) {
      const caller = HOSTS.find((name) => isFrom(lab, { from, addresses }, name)) ?? "";
      for (const cidr of addresses) {
        const [source = ""] = cidr.split("/");
        const again = attempt(to, target, source.includes(":") ? 6 : 4, source);
        expect(await lab.host(caller).peer.try(again, ANSWER_MS), `${from} → ${to} ${target}`).toBe(
          "open",
        );
      }
    }
    expect(new Set(await outcomes(UNHEARD))).toEqual(new Set(["silent"]));
  });
});

/**
 * True if the host is the source of a row. Rows identify workloads by id and other callers by
 * address.
 */
function isFrom(lab: Lab, { from, addresses }: Pick<Row, "from" | "addresses">, name: string) {
  const own = ([4, 6] as const).map((family) => lab.host(name).address(family));
  return from === name || addresses.some((cidr) => own.includes(cidr.split("/")[0] ?? ""));
}
