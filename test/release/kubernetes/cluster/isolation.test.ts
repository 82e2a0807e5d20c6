import { isIPv6 } from "node:net";
import { afterAll, beforeAll, expect, it } from "vitest";
import {
  apply,
  kubectl,
  namespace,
  networkPolicy,
  removeNamespaces,
  twoNodes,
} from "./harness/kubectl.ts";
import { IDLE_COMMAND, type Pod, received, startPods } from "./harness/pods.ts";
import { assertProbes, type Probe, tcp } from "./harness/prober.ts";
import { converge } from "./harness/ringwall.ts";
import { retry } from "./harness/shell.ts";
import { readShop } from "./harness/shop.ts";

const NAMESPACE = "isolation";

let nodes: readonly [string, string];

beforeAll(async () => {
  nodes = await twoNodes();
  await apply([
    ...namespace(NAMESPACE),
    networkPolicy(NAMESPACE, "closed", {
      podSelector: { matchLabels: { app: "closed" } },
      policyTypes: ["Ingress", "Egress"],
    }),
  ]);
  await converge({ policies: [`${NAMESPACE}.closed`] });
});

afterAll(() => removeNamespaces(NAMESPACE));

it("the kubelet's probes reach a pod that denies everything", async () => {
  const timing = { periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 120 };
  const container = {
    startupProbe: { tcpSocket: { port: 8081 }, ...timing },
    readinessProbe: { httpGet: { port: 8080 }, ...timing },
  };
  // The pod becomes ready only if both probes pass.
  const [closed] = await startPods([
    { namespace: NAMESPACE, name: "closed", node: nodes[0], container },
  ]);
  await converge({ pods: [closed] });
  const { web } = await readShop();
  await assertProbes(web, tcp(closed.addresses, 8080, false));
});

it("a pod gains nothing by forging the address of an allowed pod or of a node", {
  tags: "core",
}, async () => {
  const { api, db } = await readShop();
  const container = {
    command: IDLE_COMMAND,
    securityContext: { runAsUser: 0, capabilities: { add: ["NET_ADMIN"] } },
  };
  const forgers = await startPods([
    { namespace: NAMESPACE, name: "beside-api", node: api.node, container },
    { namespace: NAMESPACE, name: "beside-db", node: db.node, container },
  ]);
  await converge({ pods: forgers });
  const sources = [...api.addresses, ...db.nodeAddresses];
  for (const forger of forgers) {
    const script = 'for address; do ip address add "$address" dev lo; done';
    await kubectl(
      "exec",
      "-n",
      NAMESPACE,
      forger.name,
      "--",
      "sh",
      "-ec",
      script,
      "sh",
      ...sources,
    );
    await assertProbes(forger, datagrams(sources, db, `forged by ${forger.name}`));
  }
  // The real sender's datagrams are sent last, and show that the database records what it gets.
  await assertProbes(api, datagrams(api.addresses, db, "sent"));
  const genuine = api.addresses.map((address) => `sent from ${address}`);
  await retry(async () => expect(await received(db)).toEqual(expect.arrayContaining(genuine)));
  expect((await received(db)).filter((text) => text.startsWith("forged"))).toEqual([]);
});

/** One datagram from each source, which the receiver prints and does not answer. */
function datagrams(sources: readonly string[], to: Pod, text: string): Probe[] {
  return sources.flatMap((source) =>
    to.addresses
      .filter((address) => isIPv6(address) === isIPv6(source))
      .map(
        (address): Probe => ({
          source,
          address,
          port: 8080,
          protocol: "udp",
          text: `log ${text} from ${source}`,
          isAllowed: false,
        }),
      ),
  );
}
