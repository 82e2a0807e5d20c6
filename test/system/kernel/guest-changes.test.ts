import { spawn } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import type { NftablesGuestBackend } from "@ringwall/agent";
import { inNetns } from "@ringwall/devenv";
import { planUpdate, REFUSAL_CONFIRM_MS } from "@ringwall/nftables";
import { canonical, decideOne, rulesInOrder } from "@ringwall/rendered";
import { eventually } from "@ringwall/testkit";
import { Protocol, RuleDirection, type WorkloadPolicy } from "@ringwall/wire";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import {
  type CompiledTable,
  compileTable,
} from "../../../packages/host/guest-tables/src/table/compile-table.ts";
import {
  ADDRESSES,
  GUESTS,
  GuestLab,
  guestBody,
  type Name,
  type Probe,
  peersOf,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { EVERYBODY, type OrderedText, withOrdered } from "../../support/kernel/ordered-policies.ts";
import { enforced } from "../../support/kernel/policies.ts";
import { SEED } from "../../support/seed.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** Numbers of updates under a flood. A tenth as many random policies are probed. */
const STEPS = process.env.RINGWALL_GUEST_STEPS?.split(",").map(Number) ?? [25, 60];
const DEADLINE_MS = 120_000 + Math.max(...STEPS) * 300;
const seed = Number(process.env.RINGWALL_GUEST_SEED ?? SEED);
const TABLE = "inet ringwall_guests";

const MACHINES = [...GUESTS, "far" as const];
const PROBES = MACHINES.flatMap((from) =>
  MACHINES.filter((to) => to !== from).flatMap((to): Probe[] => [
    { from, to, port: 80 },
    { from, to, port: 90 },
    { from, to, port: 80, isTcp: true },
  ]),
);

/** Rules without their peers. Policies that share them differ only in their sets. */
const shape = fc.array(
  fc.tuple(
    fc.constantFrom("in", "in", "out"),
    fc.constantFrom("admin", "ordinary", "baseline"),
    fc.constantFrom("allow", "allow", "deny", "pass"),
    fc.constantFrom("any", "udp", "udp/80", "udp/85-95", "tcp/80"),
  ),
  { minLength: 3, maxLength: 8 },
);
const peers = fc.oneof(
  { arbitrary: fc.subarray(MACHINES).map((names) => peersOf(...names)), weight: 6 },
  { arbitrary: fc.constant(EVERYBODY), weight: 1 },
);

/** Returns policies of which each five in a row have the same rules, with other peers. */
async function drawPolicies(count: number, seed: number) {
  const shapes = await fc.sample(shape, { seed, numRuns: Math.ceil(count / 5) });
  const drawn = await fc.sample(peers, { seed, numRuns: count * 8 });
  return Array.from({ length: count }, (_, at) => {
    const rules = shapes[Math.floor(at / 5)] ?? [];
    return withOrdered(
      enforced([]),
      rules.map((rule): OrderedText => [...rule, drawn.pop() ?? []]),
    );
  });
}

/** Returns a body with the rules of `policy` and one more. */
function variant({ orderedRules }: WorkloadPolicy, port: number) {
  const more = enforced([{ to: `tcp ${port}`, from: EVERYBODY }]);
  return guestBody(canonical({ ...more, orderedRules }));
}

function allows(policy: WorkloadPolicy, direction: RuleDirection, peer: Name, probe: Probe) {
  const protocol = probe.isTcp === true ? Protocol.TCP : Protocol.UDP;
  const names = ["0.0.0.0/0", ...peersOf(peer)];
  return decideOne(
    rulesInOrder(policy, direction),
    { direction, protocol, port: probe.port ?? 80 },
    ({ peerCidrs }) => peerCidrs.some((cidr) => names.includes(cidr)),
  ).allowed;
}

/** Sends UDP datagrams to port 9 as fast as it can, until it is killed or its time is over. */
const FLOOD = `
  use Socket;
  my ($address, $seconds) = @ARGV;
  alarm $seconds;
  socket(my $udp, AF_INET, SOCK_DGRAM, 0) or die "socket: $!";
  my $to = sockaddr_in(9, inet_aton($address));
  send($udp, "x", 0, $to) while 1;
`;

const WITNESS = `table ip witness {
  chain arrived { type filter hook postrouting priority 0; udp dport 9 counter; }
  chain passed { type filter hook postrouting priority 99; udp dport 9 counter drop; }
}`;

kernelSuite("changes to the table of guests", () => {
  let lab: GuestLab;
  let backend: NftablesGuestBackend;

  beforeAll(async () => {
    lab = await GuestLab.open("gc");
    backend = lab.backend();
    expect(await lab.unexpected(PROBES)).toEqual([]);
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  /** Starts a backend that reads each of the host's files once, which makes installs faster. */
  const restart = (files = new Map<string, Promise<string | undefined>>()) => {
    backend.close();
    const readHostFile = (path: string) => {
      const text = files.get(path) ?? lab.sh("node", `cat ${path}`).catch(() => undefined);
      files.set(path, text);
      return text;
    };
    backend = lab.backend({ readHostFile });
  };
  const handle = async () =>
    /handle (\d+)/.exec(await lab.sh("node", `nft -a list table ${TABLE}`))?.[1];

  for (const rounds of STEPS.map((steps) => Math.ceil(steps / 10))) {
    it(`gives the verdicts of decide for random policies in ${rounds} rounds, without a reload`, {
      tags: rounds === 3 ? "core" : [],
      timeout: DEADLINE_MS,
    }, async () => {
      restart();
      await backend.install(tableOf({}));
      const loaded = await handle();
      const [some, others] = [
        await drawPolicies(rounds, seed),
        await drawPolicies(2 * rounds, seed + 1),
      ];
      for (const [round, shared] of some.entries()) {
        const [routed2 = shared, bridged2 = shared] = others.slice(2 * round);
        const policies = { routed1: shared, bridged1: shared, routed2, bridged2 };
        expect(await backend.install(tableOf(policies))).toEqual(new Map());
        const passes = ({ from, to, ...rest }: Probe) =>
          (from === "far" ||
            from === "node" ||
            allows(policies[from], RuleDirection.OUTBOUND, to, { from, to, ...rest })) &&
          (to === "far" ||
            to === "node" ||
            allows(policies[to], RuleDirection.INBOUND, from, { from, to, ...rest }));
        const dropped = PROBES.filter((probe) => !passes(probe));
        const found = await lab.unexpected(PROBES.filter(passes), dropped);
        expect(found, `seed ${seed}, round ${round}`).toEqual([]);
      }
      expect(await backend.repairDrift()).toEqual({ repaired: 0, detail: "" });
      expect(await handle()).toBe(loaded);
    });
  }

  for (const steps of STEPS) {
    it(`lets no packet of a denied sender through in ${steps} updates`, {
      tags: steps === 25 ? "core" : [],
      timeout: DEADLINE_MS,
    }, async () => {
      const probe = { from: "far", to: "routed1", port: 9 } as const;
      const drawn = await drawPolicies(steps * 6, seed);
      const denying = drawn.filter(
        (policy) => !allows(policy, RuleDirection.INBOUND, "far", probe),
      );
      await lab.nft("node", `add table ip witness\ndelete table ip witness\n${WITNESS}`);
      const counted = async (chain: string) =>
        Number(/packets (\d+)/.exec(await lab.nft("node", `list chain ip witness ${chain}`))?.[1]);
      await backend.install(tableOf({ routed1: "closed" }));
      const command = ["perl", "-e", FLOOD, ADDRESSES.routed1[0], `${DEADLINE_MS / 1000}`];
      const [ip = "ip", ...args] = inNetns(lab.netns("far"), command);
      const flood = spawn(ip, args, { stdio: "ignore" });
      const ended = once(flood, "close");
      try {
        const before = await eventually("packets arrive", () => counted("arrived"), Boolean);
        for (const [step, policy] of denying.slice(0, steps).entries()) {
          if (step % 20 === 19) restart();
          // The other guest shares sets, and its policy may allow the sender.
          const guests = { routed1: policy, routed2: drawn[step] ?? policy };
          const table =
            step % 7 === 6 ? tableOf({ routed2: policy }) : tableOf(guests, step % 3 === 0);
          // With three more bodies that have them, the allow rules get shared chains.
          const bodies = step % 10 < 5 ? [] : [1, 2, 3].map((port) => variant(policy, port));
          await backend.install({ ...table, bodies });
        }
        // Only sets change here, and any other order of their changes would admit the sender.
        for (let step = 0; step < steps; step++) {
          const [passed, others] = step % 2 ? [peersOf("far"), []] : [[], peersOf("far")];
          const routed1 = withOrdered(enforced([]), [
            ["in", "admin", "pass", "udp", passed],
            ["in", "admin", "deny", "udp", others],
            ["in", "admin", "allow", "udp", EVERYBODY],
            ["in", "ordinary", "allow", "udp", others],
          ]);
          await backend.install(tableOf({ routed1 }));
        }
        expect(await counted("arrived")).toBeGreaterThan(before);
      } finally {
        flood.kill();
        await ended;
      }
      expect(await counted("passed"), `seed ${seed}`).toBe(0);
    });
  }

  it("changes a rule that all guests share without switching their chains", async () => {
    const install = (traffic: string, peer: Name) => {
      const policies = GUESTS.map((name, at) => [
        name,
        withOrdered(enforced([]), [
          ["in", "admin", "deny", "udp/90", name === "routed2" ? EVERYBODY : []],
          ["in", "ordinary", "allow", traffic, peersOf(peer)],
          ["in", "ordinary", "allow", `udp/${1000 + at}`, EVERYBODY],
        ]),
      ]);
      return backend.install(tableOf(Object.fromEntries(policies)));
    };
    const bindings = () => lab.nft("node", `list map ${TABLE} inbound4`);
    const calls = (port: number, guests: readonly Name[] = GUESTS) =>
      guests.map((to): Probe => ({ from: "far", to, port }));
    await install("udp/80", "far");
    const before = await bindings();
    expect(await lab.unexpected(calls(80), calls(90))).toEqual([]);
    await install("udp/90", "far");
    const others = GUESTS.filter((name) => name !== "routed2");
    const denied = [...calls(80), ...calls(90, ["routed2"])];
    expect(await lab.unexpected(calls(90, others), denied)).toEqual([]);
    await install("udp/80", "routed1");
    const allowed = [{ from: "routed1", to: "routed2", port: 80 }] as const;
    expect(await lab.unexpected(allowed, [...calls(80), ...calls(90)])).toEqual([]);
    expect(await bindings()).toBe(before);
    expect(await backend.repairDrift()).toEqual({ repaired: 0, detail: "" });
  });

  it.each([100, 400])(
    "changes the peers of 2 of %i guests with no new chain, set or process",
    async (count) => {
      const others = Array.from({ length: count - 2 }, (_, at) => {
        const address = `10.245.${at >> 8}.${at & 255}`;
        const rules = guestBody(enforced([{ to: "tcp 80", from: [`${address}/32`] }]));
        return [address, { workload: `pod-${at}`, instance: "uid", rules }] as const;
      });
      const tableWith = (...names: Name[]) => {
        const changing = ["10.9.0.1/32", ...peersOf(...names)];
        const policy = withOrdered(enforced([]), [
          // The sets would be copied if one peer joined both the pass rule and a later rule.
          ["in", "admin", "pass", "udp/80", [`10.9.1.${changing.length}/32`]],
          ["in", "admin", "deny", "udp/90", changing],
          ["in", "ordinary", "allow", "udp/80", changing],
          ["in", "ordinary", "allow", "udp/90", EVERYBODY],
        ]);
        const table = tableOf({ routed1: policy, routed2: policy });
        return { ...table, bindings: new Map([...table.bindings, ...others]) };
      };
      const structure = async () =>
        (await lab.sh("node", `nft -a -t list table ${TABLE}`)).match(/# handle \d+/g)?.join();
      const calls = (port: number) =>
        (["routed1", "routed2"] as const).map((to): Probe => ({ from: "far", to, port }));
      restart();
      onTestFinished(() => backend.remove());
      await backend.install(tableWith("node"));
      // nft is restarted after a large load.
      await backend.install(tableWith());
      expect(await backend.repairDrift()).toEqual({ repaired: 0, detail: "" });
      const before = await structure();
      const spawned = vi.fn();
      for (const [table, open, closed] of [
        [tableWith("far"), 80, 90],
        [tableWith(), 90, 80],
      ] as const) {
        subscribe("child_process", spawned);
        await backend.install(table).finally(() => unsubscribe("child_process", spawned));
        expect(await lab.unexpected(calls(open), calls(closed))).toEqual([]);
        expect(await backend.repairDrift()).toEqual({ repaired: 0, detail: "" });
      }
      expect(spawned).not.toHaveBeenCalled();
      expect(await structure()).toBe(before);
      await lab.nft("node", `add element ${TABLE} s0_hosts4 { 10.9.0.2 }`);
      await backend.install(tableWith("far"));
      expect((await backend.repairDrift()).detail).toContain("set s0_hosts4 differs");
    },
  );

  it("commits exactly the transactions that an update plans", async () => {
    const tableWith = (port: number, peer: Name, last: "open" | "closed") => {
      const policy = enforced([{ to: `udp ${port}`, from: peersOf("far", peer) }]);
      return tableOf({ routed1: policy, routed2: policy, bridged1: last });
    };
    const tables = [
      tableWith(80, "routed1", "open"),
      tableWith(80, "routed2", "open"),
      tableWith(90, "routed2", "closed"),
    ];
    restart();
    const [program = "", ...args] = inNetns(lab.netns("node"), ["nft", "monitor"]);
    const monitor = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
    const ended = once(monitor, "close");
    let events = "";
    monitor.stdout.on("data", (chunk: Buffer) => {
      events += chunk.toString();
    });
    /** Counts the table's transactions so far. A marker shows that the monitor has reported all. */
    const committed = async (marker: string) => {
      const mark = () => lab.nft("node", `add table ip ${marker}\ndelete table ip ${marker}`);
      await eventually("the monitor's report", mark, () => events.includes(marker), DEADLINE_MS);
      return events.split("# new generation").filter((each) => each.includes(TABLE)).length;
    };
    try {
      await committed("listening");
      let before: CompiledTable | undefined;
      let count = 0;
      for (const [step, table] of tables.entries()) {
        const compiled = compileTable(table, { uplinks: [], guestBridges: [] }, before);
        if (!compiled.ok) throw new Error("a body was refused");
        await backend.install(table);
        const total = await committed(`step${step}`);
        if (before)
          expect(total - count).toBe(planUpdate(before, compiled.table)?.transactions.length);
        [before, count] = [compiled.table, total];
      }
      expect(count).toBeGreaterThanOrEqual(tables.length);
    } finally {
      monitor.kill();
      await ended;
    }
  });

  it("refuses a body that cannot be expressed and keeps the rules", { tags: "core" }, async () => {
    await backend.install(tableOf({ routed1: "closed", routed2: "open" }));
    const bad = enforced([{ to: "tcp 80", from: ["::ffff:10.0.0.0/104"] }]);
    const refused = await backend.install(tableOf({ routed1: "open", routed2: bad }));
    expect([...refused]).toEqual([[guestBody(bad).digest, expect.stringContaining("IPv4-mapped")]]);
    const found = await lab.unexpected(
      [{ from: "far", to: "routed2" }],
      [{ from: "far", to: "routed1" }],
    );
    expect(found).toEqual([]);
  });

  it("finds the body that nft rejects, confirms that, and keeps the rules", async () => {
    // This nft has no interactive mode, and gets a syntax error in place of one port.
    const script = `case "$*" in *-i) exit 1;; -j*) exec nft "$@";; esac; sed 's/dport 666/dport ?/' | nft "$@"`;
    const picky = lab.backend({ nft: inNetns(lab.netns("node"), ["sh", "-c", script, "sh"]) });
    await picky.install(tableOf({ routed1: "closed" }));
    const [good, bad] = ["udp 80", "udp 666"].map((to) => enforced([{ to, from: EVERYBODY }]));
    if (good === undefined || bad === undefined) throw new Error("no policies");
    // The body's peers differ at the retry.
    const earlier = enforced([{ to: "udp 666", from: peersOf("far") }]);
    await expect(picky.install(tableOf({ routed1: good, routed2: earlier }))).rejects.toMatchObject(
      { code: "backend-unavailable" },
    );
    const later = performance.now() + REFUSAL_CONFIRM_MS;
    const clock = vi.spyOn(performance, "now").mockReturnValue(later);
    const refused = await picky
      .install(tableOf({ routed1: good, routed2: bad }))
      .finally(() => clock.mockRestore());
    expect([...refused]).toEqual([
      [guestBody(bad).digest, expect.stringContaining("syntax error")],
    ]);
    expect(await picky.repairDrift()).toEqual({ repaired: 0, detail: "" });
    const found = await lab.unexpected(
      [{ from: "node", to: "routed1" }],
      [{ from: "far", to: "routed1" }],
    );
    expect(found).toEqual([]);
  });

  it("does not take a dormant table for one that enforces", async () => {
    restart();
    await backend.install(tableOf({ routed1: "closed" }));
    expect(await backend.current()).toMatchObject({ isEnforcing: true });
    await lab.nft("node", `add table ${TABLE} { flags dormant; }`);
    expect(await backend.current()).toMatchObject({ isEnforcing: false });
  });

  it("reports and repairs what another process changes", async () => {
    restart();
    const policy = enforced([{ to: "udp 80", from: peersOf("routed2") }]);
    await backend.install(tableOf({ routed1: policy, routed2: "open" }));
    const [guest, far] = [ADDRESSES.routed1[0], ADDRESSES.far[0]];
    const element = `element ${TABLE} inbound4`;
    for (const [change, detail] of [
      [`add element ${TABLE} s0_hosts4 { ${far} }`, "set s0_hosts4 differs"],
      [`delete ${element} { ${guest} }; add ${element} { ${guest} : accept }`, "inbound4 differ"],
      [`delete element ${TABLE} guests4 { ${guest} . ${guest} }`, "guests4 differ"],
      [`insert rule ${TABLE} inbound accept`, "chains or rules differ"],
      [
        `add chain ${TABLE} sources { type filter hook prerouting priority -190; policy drop; }`,
        "chains or rules differ",
      ],
      [`delete table ${TABLE}`, "the table is missing"],
    ] as const) {
      expect(await backend.repairDrift()).toEqual({ repaired: 0, detail: "" });
      await lab.nft("node", change);
      expect((await backend.repairDrift()).detail).toContain(detail);
    }
    const found = await lab.unexpected(
      [{ from: "routed2", to: "routed1" }],
      [{ from: "far", to: "routed1" }],
    );
    expect(found).toEqual([]);
    let notices = 0;
    const stop = backend.watch(() => notices++);
    const tamper = () => lab.nft("node", `insert rule ${TABLE} inbound accept`).then(() => notices);
    await eventually("the monitor reports a change", tamper, Boolean);
    stop();
  });
});
