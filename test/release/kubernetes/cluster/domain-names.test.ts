import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chained } from "../../../support/vitest/chained.ts";
import { adminPolicy, serveAdminPolicies } from "./harness/admin-policies.ts";
import {
  agentOf,
  apply,
  kubectl,
  namespace,
  networkPolicy,
  remove,
  removeNamespaces,
  twoNodes,
} from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, onMachine, RESOLVER_SERVICE } from "./harness/machines.ts";
import { OutsideNames } from "./harness/outside-names.ts";
import { IDLE_COMMAND, type PodOptions, podProgram, readyPods, startPods } from "./harness/pods.ts";
import { startResolverPod } from "./harness/resolver-pod.ts";
import { applyDocuments, converge, ringwall } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";

const NAMESPACE = "names";
const CLUSTER_DNS = "10.200.0.1";
const FOLLOW = "kind: KubernetesPolicies\nname: cluster\nscope: kubernetes.io/namespace=*\n";
const CLIENT = { role: "client" };
const EVERYWHERE = [{ networks: ["0.0.0.0/0", "::/0"] }];
const ports = (protocol: string, ...all: number[]) =>
  all.map((port) => ({ portNumber: { protocol, port } }));

const ALLOW_DNS = adminPolicy(
  "allow-dns",
  1,
  [NAMESPACE, { dns: "yes" }],
  [
    {
      action: "Allow",
      to: EVERYWHERE,
      ports: [...ports("UDP", 53, 1053), ...ports("TCP", 53, 1053)],
    },
  ],
);
const ALLOW_NAMES = adminPolicy(
  "allow-names",
  2,
  [NAMESPACE, CLIENT],
  [
    {
      action: "Allow",
      to: [{ domainNames: ["api.example.test", "*.cdn.example.test"] }],
      ports: ports("UDP", 8080),
    },
  ],
);
const DENY_REST = adminPolicy(
  "deny-rest",
  3,
  [NAMESPACE, CLIENT],
  [{ action: "Deny", to: EVERYWHERE }],
);

/** The C library's resolver options, and the wait for an echo. */
const PATIENT = { options: "attempts:5", waitMs: 30_000 };
const BRIEF = { ...PATIENT, waitMs: 1000 };

function clientCommand(targets: readonly string[], { options, waitMs } = PATIENT): string[] {
  return ["env", `RES_OPTIONS=${options}`, ...podProgram("name-client"), `${waitMs}`, ...targets];
}

/** Returns the addresses of these names or addresses that a pod reaches with its first packet. */
async function reach(pod: string, targets: readonly string[], how = PATIENT): Promise<string[]> {
  return JSON.parse(
    await kubectl("exec", "-n", NAMESPACE, pod, "--", ...clientCommand(targets, how)),
  );
}

describe.skipIf(!CONTROLS_MACHINES)("an admin policy's domainNames behind CoreDNS", () => {
  chained();

  let node: string;
  let otherNode: string;
  let zone: OutsideNames;
  let known: string[];

  const client = (name: string, more: Partial<PodOptions> = {}): PodOptions => ({
    namespace: NAMESPACE,
    name,
    node,
    labels: { ...CLIENT, dns: "yes" },
    container: { command: IDLE_COMMAND },
    ...more,
  });
  const agentName = async () => (await agentOf(node)).metadata?.name ?? "";
  const learned = async (name: string) => {
    const command = [
      "node",
      "/opt/ringwall/entrypoint.mjs",
      "ringwall",
      "agent",
      "names",
      name,
      "--json",
    ];
    return JSON.parse(await kubectl("exec", "-n", "ringwall", await agentName(), "--", ...command));
  };

  beforeAll(async () => {
    [node, otherNode] = await twoNodes();
    zone = new OutsideNames();
    await Promise.all([
      zone.start(node),
      serveAdminPolicies(),
      applyDocuments(`${FOLLOW}domainNames: true\n`),
    ]);
    const closed = networkPolicy(NAMESPACE, "closed", {
      podSelector: {},
      policyTypes: ["Ingress"],
    });
    await apply([...namespace(NAMESPACE), closed, ALLOW_DNS, ALLOW_NAMES, DENY_REST]);
    const resolver = await startResolverPod(NAMESPACE, otherNode);
    await retry(async () => expect(await ringwall("get", "rulesets")).toContain("deny-rest"));
    await converge({ pods: [resolver], policies: ["names.closed", "names.resolver"] });
  });

  afterAll(async () => {
    zone?.[Symbol.dispose]();
    await remove([ALLOW_DNS, ALLOW_NAMES, DENY_REST]);
    await removeNamespaces(NAMESPACE);
    await applyDocuments(FOLLOW);
  });

  it("the first packet of a pod that has just started passes", async () => {
    expect(await onMachine(node, "nft list tables")).not.toContain("ringwall_dns");
    known = await zone.add("first.cdn.example.test");
    const script = '"$@"; trap exit TERM; sleep 900 & wait';
    const command = ["bash", "-c", script, "bash", ...clientCommand(["first.cdn.example.test"])];
    const spec = { dnsPolicy: "None", dnsConfig: { nameservers: [RESOLVER_SERVICE] } };
    const pods = await startPods([
      client("no-dns", { labels: CLIENT }),
      client("by-service", { spec }),
    ]);
    await converge({ pods });
    await startPods([client("app", { container: { command } })]);
    const printed = async () => JSON.parse(await kubectl("logs", "-n", NAMESPACE, "app"));
    expect(await retry(printed)).toEqual(known);
  });

  it("the agent trusts the cluster's DNS, and other nodes stay out of the DNS path", async () => {
    expect(await learned("first.cdn.example.test")).toMatchObject({
      resolvers: [CLUSTER_DNS, RESOLVER_SERVICE],
      problem: "",
      names: known.map((address) => ({ address, patterns: ["*.cdn.example.test"] })),
    });
    expect(await onMachine(otherNode, "nft list tables")).not.toContain("ringwall_dns");
  });

  it("an exact name opens the target of its CNAME, and other names open nothing", async () => {
    const target = await zone.add("edge.example.test");
    await zone.add("cdn.example.test");
    expect(await reach("app", ["cdn.example.test", ...target], BRIEF)).toEqual([]);
    await zone.alias("api.example.test", "edge.example.test");
    expect(await reach("app", ["api.example.test"])).toEqual(target);
  });

  // 32 records exceed 512 bytes even with compression, and fit the C library's EDNS buffer.
  it.each([
    ["a large answer with EDNS", "e.cdn.example.test", "edns0"],
    ["the TCP fallback", "deep.t.cdn.example.test", ""],
  ])("%s opens every address", async (_title, name, option) => {
    const addresses = await zone.add(name, 32);
    expect(
      await reach("app", [name], { ...PATIENT, options: `${PATIENT.options} ${option}` }),
    ).toEqual(addresses);
  });

  it("a pod whose policy denies DNS gets no answer", async () => {
    const addresses = await zone.add("unasked.cdn.example.test");
    const how = { ...BRIEF, options: "attempts:1 timeout:1" };
    expect(await reach("no-dns", ["unasked.cdn.example.test."], how)).toEqual(["EAI_AGAIN"]);
    expect(await reach("no-dns", addresses, BRIEF)).toEqual([]);
    const connect = `timeout 1 bash -c ': </dev/tcp/${CLUSTER_DNS}/53'; echo $?`;
    expect(await kubectl("exec", "-n", NAMESPACE, "no-dns", "--", "sh", "-c", connect)).toBe(
      "124\n",
    );
  });

  it("a resolver behind a Service that admits only pods works over UDP and TCP", async () => {
    // kube-proxy rejects the connection until it knows the endpoint.
    const connect = `timeout 1 bash -c ': </dev/tcp/${RESOLVER_SERVICE}/53'`;
    await retry(() => kubectl("exec", "-n", NAMESPACE, "by-service", "--", "sh", "-c", connect));
    expect(await onMachine(node, `${connect} || echo $?`)).toBe("124\n");
    const [small, large] = ["small.cdn.example.test", "large.cdn.example.test"];
    const addresses = [...(await zone.add(small)), ...(await zone.add(large, 32))];
    expect(await reach("by-service", [small, large])).toEqual(addresses.sort());
  });

  it("DNS and known addresses work throughout a restart of the agent, which then learns again", async () => {
    let isRestarted = false;
    const restart = async () => {
      await kubectl("delete", "pod", "-n", "ringwall", await agentName());
      await readyPods([{ namespace: "ringwall", name: await retry(agentName) }]);
      await converge();
    };
    const probe = async () => {
      while (!isRestarted) expect(await reach("app", ["first.cdn.example.test"])).toEqual(known);
    };
    const cached = await zone.add("cached.cdn.example.test");
    expect(await reach("app", ["cached.cdn.example.test"])).toEqual(cached);
    await Promise.all([
      probe(),
      restart().finally(() => {
        isRestarted = true;
      }),
    ]);
    const fresh = await zone.add("fresh.cdn.example.test");
    expect(await reach("app", [...cached, "fresh.cdn.example.test"])).toEqual(
      [...cached, ...fresh].sort(),
    );
  });

  it("removing the rule closes the learned addresses, and the agent leaves the DNS path", async () => {
    await remove([ALLOW_NAMES]);
    await retry(async () =>
      expect(await onMachine(node, "nft list tables")).not.toContain("ringwall_dns"),
    );
    expect(await reach("app", ["first.cdn.example.test"], BRIEF)).toEqual([]);
  });
});
