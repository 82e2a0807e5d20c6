import { type LabHost, Netlab, Peer, runTool } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Machine } from "./machine.ts";
import type { Site } from "./site.ts";

const DEADLINE_MS = 120_000;
const SILENCE_MS = 700;
const [SQL, ADMIN] = [5432, 9000];
/** The network and the host number of each guest. `routed` is enforced, and has a link of its own. */
const GUESTS = { routed: [41, 2], bridged: [40, 2], suspect: [40, 3], plain: [40, 4] } as const;
type Guest = keyof typeof GUESTS;
const NAMES = Object.keys(GUESTS) as Guest[]; // the keys of a constant
const addressesOf = (name: Guest) => {
  const [network, number] = GUESTS[name];
  return [`10.${network}.0.${number}`, `fd00:${network}::${number}`];
};

const FILE = "/etc/ringwall/guests.yaml";
const LIST = NAMES.map((name) => `${name}: ${JSON.stringify(addressesOf(name))}`).join("\n");
const RULESET = `{ kind: Ruleset, name: sql, scope: role=db,
  rules: [{ peers: [{ workloads: role=client }], entries: [{ protocol: tcp, ports: [${SQL}] }] }] }`;

type Call = readonly [from: Guest, to: Guest, port: number];
const ALLOWED: readonly Call[] = [
  ["plain", "routed", SQL],
  ["plain", "bridged", SQL],
  ["bridged", "plain", SQL],
  ["routed", "plain", SQL],
];
const DENIED: readonly Call[] = [
  ["plain", "routed", ADMIN],
  ["plain", "bridged", ADMIN],
  ["plain", "suspect", SQL],
  ["suspect", "plain", SQL],
];

/** Defines the tests of guests across reboots, for a site whose host is enforced. */
export function testGuests(site: () => Site): void {
  const stack = new AsyncDisposableStack();
  const peers = new Map<Guest, Peer>();
  let server: Machine;
  let host: Machine;
  let network: string;

  const shell = (netns: string, script: string) =>
    runTool("ip", ["netns", "exec", netns, "sh", "-ec", script]);
  const filterBridges = (isOn: boolean) =>
    shell(network, `echo ${Number(isOn)} | tee /proc/sys/net/bridge/bridge-nf-call-ip*tables`);

  /** Makes each call in both families, and returns those whose outcome is `isOpen`. */
  async function calls(list: readonly Call[], isOpen: boolean): Promise<string[]> {
    const attempts = list.flatMap(([from, to, port]) =>
      addressesOf(to).map(async (address) => {
        const outcome = await peers.get(from)?.try({ protocol: "tcp", address, port }, SILENCE_MS);
        return (outcome === "open") === isOpen ? [`${from} to ${address} port ${port}`] : [];
      }),
    );
    return (await Promise.all(attempts)).flat();
  }

  /** Waits until `open` pass. None of `closed` may pass at any time. */
  async function expectCalls(open: readonly Call[], closed: readonly Call[]): Promise<void> {
    const attempt = async () => {
      const [lost, leaked] = await Promise.all([calls(open, false), calls(closed, true)]);
      leaks.push(...leaked);
      return lost;
    };
    const leaks: string[] = [];
    await eventually("the allowed calls pass", attempt, (lost) => lost.length === 0, DEADLINE_MS);
    expect([...leaks, ...(await calls(closed, true))]).toEqual([]);
  }

  async function attach(name: Guest, guest: LabHost): Promise<void> {
    const [number] = GUESTS[name];
    const [v4, v6] = addressesOf(name);
    const link = name === "routed" ? `gw${number}` : name;
    await shell(
      network,
      `ip link add ${link} up type veth peer name eth0 netns ${guest.netns}
      ${name === "routed" ? gateway(number) : `ip link set ${link} master gw${number}`}`,
    );
    await shell(
      guest.netns,
      `ip link set eth0 up; ip address add ${v4}/24 dev eth0; ip address add ${v6}/64 dev eth0 nodad
      ip route add default via 10.${number}.0.1; ip route add default via fd00:${number}::1`,
    );
    const ports = [SQL, ADMIN].map((port) => ({ protocol: "tcp", port }) as const);
    peers.set(name, stack.use(await Peer.start(guest, ports)));
  }

  beforeAll(async () => {
    ({ server, host } = site());
    network = stack.use(host.nameNetwork()).name;
    const lab = stack.use(await Netlab.open("ig"));
    await shell(
      network,
      `echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding
      ip link add gw40 up type bridge mcast_snooping 0; ${gateway(40)}`,
    );
    await filterBridges(true);
    for (const name of NAMES) await attach(name, await lab.addHost(name, []));
    await expectCalls([...ALLOWED, ...DENIED], []);
    await host.run(`echo '${LIST}' >${FILE}; echo RINGWALL_GUESTS=${FILE} >>/etc/ringwall/agent.env
      systemctl restart ringwall-agent`);
    await server.run(`
      for guest in routed bridged suspect; do ringwall workload admit $guest --host web-1 role=db --no-wait; done
      ringwall workload admit plain --host web-1 role=client --no-wait
      echo '${RULESET}' | ringwall apply -f - --no-wait`);
    await server.waitFor("ringwall get workloads plain --json | grep -F 10.40.0.4");
    await server.run(`for guest in routed bridged; do ringwall mode $guest enforced --override probes --wait; done
      ringwall quarantine suspect --wait`);
    await expectCalls(ALLOWED, DENIED);
  });

  afterAll(async () => {
    await stack.disposeAsync();
    await host.run("ip link delete gw40");
  });

  it("enforced and quarantined guests are closed before the agent and br_netfilter are up", {
    tags: "core",
  }, async () => {
    await server.run("systemctl stop ringwall-control-plane ringwall-nats");
    await host.run(`systemctl disable ringwall-agent; echo 'other: 10.40.0.300' >>${FILE}`);
    await filterBridges(false);
    await host.reboot();
    await expectCalls([], [...ALLOWED, ...DENIED]);
    await host.run(`timeout 60 bash -c ': </dev/tcp/10.40.0.4/${SQL}'`);
    await filterBridges(true);
    await expectCalls([], [...ALLOWED, ...DENIED]);
  });

  it("the agent loads their policies without a control plane, despite an invalid guests file", {
    tags: "core",
  }, async () => {
    await Promise.all([
      expectCalls(ALLOWED, DENIED),
      host.run("systemctl enable --now ringwall-agent"),
    ]);
    await host.waitFor("journalctl -u ringwall-agent | grep 'using its last valid version'");
    await host.run(`echo '${LIST}' >${FILE}`);
  });

  it("a damaged boot file holds back no other, and the unit loads each only once", async () => {
    const handle = "nft -a list table inet ringwall | grep '^table'";
    await host.run(`systemctl disable --now ringwall-agent
        echo damaged >/var/lib/ringwall/boot-guest-ports.nft`);
    await host.reboot();
    await site().expectEnforced();
    await expectCalls([], [...ALLOWED, ...DENIED]);
    const before = await host.run(handle);
    await host.waitFor("systemctl show --value -p NRestarts ringwall-rules | grep -vx '[01]'");
    expect(await host.run(handle)).toBe(before);
    await host.run("systemctl enable --now ringwall-agent");
    await host.waitFor("systemctl is-active ringwall-rules");
    await expectCalls(ALLOWED, DENIED);
  });

  it("a host that stops using guests opens them when its agent starts", async () => {
    await server.run("systemctl start ringwall-nats ringwall-control-plane");
    await host.run(`sed -i /^RINGWALL_GUESTS=./d /etc/ringwall/agent.env; rm ${FILE}`);
    await host.reboot();
    await expectCalls([...ALLOWED, ...DENIED], []);
    await host.waitFor('test "$(cd /var/lib/ringwall; echo boot*.nft)" = boot.nft');
    await server.waitFor("ringwall quarantine suspect --release --no-wait");
    await server.run(
      `for guest in ${NAMES.join(" ")}; do ringwall workload deregister $guest --no-wait; done`,
    );
  });
}

function gateway(network: number): string {
  const device = `dev gw${network}`;
  return `ip address add 10.${network}.0.1/24 ${device}; ip address add fd00:${network}::1/64 ${device} nodad`;
}
