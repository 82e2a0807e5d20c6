/** The base chains of a Kubernetes node, and what its NAT chains would miss on their own. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import {
  OLD_COMMIT,
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../../release/compatibility/released-agent/unpack-release.ts";
import { type CheckoutNode, openNode } from "../../support/kernel/checkout-node.ts";
import {
  ADDRESSES,
  BRIDGE,
  GUESTS,
  GuestLab,
  type Name,
  type Probe,
  tableOf,
} from "../../support/kernel/guest-lab.ts";
import { allowingOnly } from "../../support/kernel/node-tables.ts";
import { type OpenConnection, OpenConnections } from "../../support/kernel/open-connections.ts";
import { EVERYBODY } from "../../support/kernel/ordered-policies.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NAMES = ["node", "far", ...GUESTS] as const;
const allowing = (...ports: number[]) =>
  allowingOnly(
    ...ports.flatMap((port) =>
      (["in", "out"] as const).map((way) => [way, port, EVERYBODY] as const),
    ),
  );
const NODE_POLICY = allowing(80, 123);
const TABLE = tableOf(Object.fromEntries(GUESTS.map((name) => [name, allowing(22, 80)])));
const PODS = {
  ...TABLE,
  bindings: new Map([...TABLE.bindings].map(([key, each]) => [key, { ...each, instance: "uid" }])),
};

const SIX_CHAINS = [
  "inet ringwall forward",
  "inet ringwall_guests inbound",
  "inet ringwall_guests outbound",
  "inet ringwall_guests sources",
  "inet ringwall_seen forward",
  "inet ringwall_seen_guests postrouting",
];

/** Publishes two ports of a pod, and redirects a third to another address of the node. */
const publishing = (priority: number) => `table inet publisher {
  chain ports {
    type nat hook prerouting priority ${priority}
    ip daddr ${ADDRESSES.node[0]} th dport { 22, 80 } dnat ip to ${ADDRESSES.routed1[0]}
    ip6 daddr ${ADDRESSES.node[1]} th dport { 22, 80 } dnat ip6 to ${ADDRESSES.routed1[1]}
    ip daddr ${ADDRESSES.node[0]} th dport 123 dnat ip to ${BRIDGE[0]}
    ip6 daddr ${ADDRESSES.node[1]} th dport 123 dnat ip6 to ${BRIDGE[1]}
  }
}`;

const PUBLISHED: Probe = { from: "far", to: "routed1", dial: ADDRESSES.node, port: 80 };
/** The pod allows this port, and the node does not. */
const DENIED: Probe = { ...PUBLISHED, port: 22 };
const REDIRECTED: Probe = { from: "far", to: "node", port: 123 };

/** Runs nft without its interactive mode, and refuses a NAT chain without quoting the chain's type. */
const NFT_WITHOUT_NAT = `case " $* " in *" -i "*) exit 1 ;; *" -f "*) ;; *) exec nft "$@" ;; esac
  script=$(cat)
  case "$script" in *"type nat"*)
    printf 'Error: Could not process rule: No such file or directory\\nchain addressed_nat {\\n' >&2; exit 1
  esac
  echo "$script" | nft "$@"`;

kernelSuite("the hooks of a Kubernetes node", () => {
  let lab: GuestLab;
  let links: OpenConnections;

  beforeAll(async () => {
    lab = await GuestLab.open(`nh${process.pid}`);
    await lab.sh("node", `ip route replace default via ${ADDRESSES.far[0]}`);
    links = await OpenConnections.start(lab, NAMES);
  });

  afterEach(async () => {
    await deleteTables("ringwall|publisher|spy");
    await links.close();
    await lab.sh("node", "conntrack -F");
  });

  afterAll(async () => {
    links?.[Symbol.dispose]();
    await lab?.[Symbol.asyncDispose]();
  });

  const deleteTables = (pattern: string) =>
    lab.sh("node", `nft list tables | grep -E '${pattern}' | sed 's/^/delete /' | nft -f -`);

  async function start(root = ROOT, nft?: readonly string[]): Promise<CheckoutNode> {
    const directory = join(lab.directory, "agent");
    const options = { root, netns: lab.netns("node"), directory, ...(nft && { nft }) };
    const node = await openNode({ ...options, policy: NODE_POLICY, guests: PODS });
    onTestFinished(() => node[Symbol.dispose]());
    return node;
  }

  /** The lab's observers drop every packet, so that no connection opens. */
  async function pauseObservers(): Promise<void> {
    const setFlags = async (flags: string) => {
      for (const name of NAMES) await lab.nft(name, `add table inet observer { ${flags} }`);
    };
    await setFlags("flags dormant;");
    onTestFinished(() => setFlags(""));
  }

  /** Puts a counter first in each of Ringwall's base chains, and returns those that the connections' packets enter. */
  async function chainsEntered(open: readonly OpenConnection[]): Promise<string[]> {
    const list = async (command: string) =>
      JSON.parse(await lab.sh("node", `nft -j list ${command}`)).nftables;
    const counters = (await list("chains"))
      .filter(({ chain }) => chain?.hook && chain.table.startsWith("ringwall"))
      .map(({ chain: { family, table, name } }) => `${family} ${table} ${name}`)
      .map((chain) => `insert rule ${chain} meta l4proto { 6, 17 } counter comment "entered"`);
    await lab.nft("node", counters.join("\n"));
    expect(await links.unexpected(open)).toEqual([]);
    const rules = (await list("ruleset"))
      .filter(({ rule }) => rule?.comment === "entered")
      .map(({ rule }) => ({ ...rule, at: `${rule.family} ${rule.table} ${rule.chain}` }));
    await lab.nft(
      "node",
      rules.map(({ at, handle }) => `delete rule ${at} handle ${handle}`).join("\n"),
    );
    return rules
      .filter(({ expr }) => expr.at(-1).counter.packets > 0)
      .map(({ at }) => at)
      .sort();
  }

  const between = (one: Name, other: Name) =>
    links.open({ from: one, to: other }, { from: other, to: one });

  it("make an established packet enter six base chains, and seven from a bridge port", async () => {
    await pauseObservers();
    await (await start()).loadAll();
    for (const peer of ["far", "routed2"] as const)
      expect(await chainsEntered(await between("routed1", peer)), peer).toEqual(SIX_CHAINS);
    for (const peer of ["far", "bridged2"] as const) {
      expect(await chainsEntered(await between("bridged1", peer)), peer).toEqual([
        "bridge ringwall_ports prerouting",
        ...SIX_CHAINS,
      ]);
    }
  });

  it("filter published ports without any other table", async () => {
    await lab.nft("node", publishing(-100));
    await (await start()).loadHost();
    const denied = [DENIED, { ...DENIED, isTcp: true }];
    expect(await lab.unexpected([PUBLISHED, REDIRECTED], denied)).toEqual([]);
  });

  it("record the calls to published ports without any other table", async () => {
    await lab.nft("node", publishing(-100));
    const node = await start();
    await node.readFlows();
    expect(await lab.unexpected([DENIED])).toEqual([]);
    const { members } = (await node.readFlows()).reading;
    expect(members).toMatchObject(ADDRESSES.far.map((source) => ({ source, port: 22 })));
  });

  it("stop an unanswered flow to a published port that is older than the tables", {
    tags: "core",
  }, async () => {
    // An entry has room for labels only if some rule used them when it began.
    await lab.nft("node", `${publishing(-100)}\ntable inet spy { chain c { ct label set 1; }; }`);
    const flow = { ...DENIED, sourcePort: 19_000 };
    expect(await lab.unexpected([flow])).toEqual([]);
    await (await start()).loadAll();
    expect(await lab.unexpected([PUBLISHED], [flow])).toEqual([]);
  });

  it("filter the ports of a NAT chain that runs first, and close them without the guests' table", async () => {
    await (await start()).loadAll();
    // Of two chains with the same priority, the newer one runs first.
    await lab.nft("node", publishing(-199));
    expect(await lab.unexpected([PUBLISHED, REDIRECTED], [DENIED])).toEqual([]);
    await deleteTables("ringwall_guests");
    const direct: Probe = { from: "far", to: "routed1" };
    expect(await lab.unexpected([direct], [PUBLISHED, REDIRECTED, DENIED])).toEqual([]);
  });

  it("label a SYN+ACK, and a SYN that reuses an entry", async () => {
    await pauseObservers();
    await (await start()).loadHost();
    const spy = (hook: string) => `chain ${hook} {
      type filter hook ${hook} priority 1
      tcp flags & syn == syn ct label 120 add @labelled { tcp sport . tcp dport }
    }`;
    const set = "set labelled { typeof tcp sport . tcp dport; flags dynamic; }";
    await lab.nft("node", ["table inet spy {", set, spy("input"), spy("forward"), "}"].join("\n"));
    const [far] = ADDRESSES.far;
    await links.open({ from: "node", to: "far", sourcePort: 19_001, dial: [far], only: "tcp" });
    for (const [port, to] of [
      [19_002, ADDRESSES.node[0]],
      [19_003, ADDRESSES.routed1[0]],
    ]) {
      const entry = `-p tcp -s ${far} -d ${to} --sport ${port} --dport 80`;
      await lab.sh("node", `conntrack -I ${entry} --state ESTABLISHED -u SEEN_REPLY -t 60`);
      await lab.send([{ from: "far", line: `${far} ${port} ${to} 80 tcp` }], []);
    }
    const labelled = await lab.sh("node", "nft -n list set inet spy labelled");
    for (const ports of ["80 . 19001", "19002 . 80", "19003 . 80"])
      expect(labelled).toContain(ports);
  });

  it("fall back on filter chains if the kernel has no NAT for nftables", async () => {
    await lab.nft("node", publishing(-100));
    const node = await start(ROOT, ["sh", "-c", NFT_WITHOUT_NAT, "nft"]);
    await node.loadHost();
    await node.readFlows();
    for (const table of ["ringwall", "ringwall_seen"])
      expect(await lab.nft("node", `list chain inet ${table} addressed_nat`)).toContain(
        "type filter",
      );
    expect(await lab.unexpected([PUBLISHED], [DENIED])).toEqual([]);
  });

  it.each([
    ["an upgrade and boot rules", PREVIOUS_COMMIT, "new reboot new"],
    ["the boot rules of 0.8.0", PREVIOUS_COMMIT, "reboot new"],
    ["an upgrade from 0.3.2", OLD_COMMIT, "new"],
  ])(
    "open nothing and keep connections through %s",
    { timeout: 180_000 },
    async (_, commit, steps) => {
      const release = await unpackRelease(commit);
      onTestFinished(() => rm(release, { recursive: true, force: true }));
      await pauseObservers();
      await lab.nft("node", publishing(-100));
      const count = "chain c { type filter hook input priority 0; th dport { 22, 4222 } counter; }";
      await lab.nft("routed1", `table inet spy { ${count}; }`);
      const packets = [`${ADDRESSES.node[0]} 22`, `${ADDRESSES.routed1[0]} 4222`].flatMap((to) =>
        Array.from({ length: 50 }, (_, at) => ({
          from: "far" as const,
          line: `${ADDRESSES.far[0]} ${18_000 + at} ${to} udp`,
        })),
      );
      let open: OpenConnection[] = [];
      /** Sends denied packets during a step and after it. */
      const watch = async (step: () => Promise<unknown>) => {
        let isRunning = true;
        const done = step().finally(() => {
          isRunning = false;
        });
        const sending = async () => {
          while (isRunning) await lab.send(packets, []);
          await lab.send(packets, []);
        };
        await Promise.all([done, sending()]);
        expect(await lab.nft("routed1", "list table inet spy")).toContain("packets 0 ");
        expect(await links.unexpected(open)).toEqual([]);
      };
      const replaceAgent = async () => {
        using node = await start();
        for (const step of [node.loadGuests, node.loadHost, node.readFlows]) await watch(step);
        return (await node.readFlows()).reading.table;
      };
      const reboot = async () => {
        open = [];
        await links.close();
        await deleteTables("ringwall");
        const directory = join(lab.directory, "agent");
        for (const file of await readdir(directory))
          if (/^boot.*\.nft$/.test(file)) await lab.sh("node", `nft -f ${join(directory, file)}`);
      };

      using first = await start(release);
      await first.loadAll();
      const { table } = (await first.readFlows()).reading;
      const forwarded = await between("routed1", "far");
      open = [...forwarded, ...(await links.open(PUBLISHED, { from: "node", to: "far" }))];
      for (const [at, step] of steps.split(" ").entries()) {
        const after = await (step === "reboot" ? reboot() : replaceAgent());
        if (at > 0 || step !== "new") continue;
        expect(after, "the flows are kept").toBe(table);
        expect(await chainsEntered(forwarded)).toEqual(SIX_CHAINS);
      }
      expect(await chainsEntered(await between("routed1", "far"))).toEqual(SIX_CHAINS);
    },
  );
});
