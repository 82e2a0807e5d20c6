import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { askedFiles } from "../../../support/docs/commands.ts";
import { deviations } from "../../../support/kernel/route-fleet.ts";
import { Caller } from "./harness/caller.ts";
import { serveKind } from "./harness/custom-kinds.ts";
import { apply, kubectl, list, namespace, remove, removeNamespaces } from "./harness/kubectl.ts";
import {
  createPayments,
  PAYMENTS,
  type Payments,
  podOf,
  removePayments,
  rollOut,
} from "./harness/payments.ts";
import { IDLE_COMMAND, startPods } from "./harness/pods.ts";
import { converge, ringwall } from "./harness/ringwall.ts";
import { retry, run, runDocumented, workDirectory } from "./harness/shell.ts";

const GROUP = "gateway.networking.k8s.io";
const KINDS = ["TCPRoute", "UDPRoute", "ReferenceGrant"];
const pluralOf = (kind: string) => `${kind.toLowerCase()}s`;

/** Applies the files that RINGWALL_TEST_GATEWAY_CRDS lists, or else definitions without a schema. */
async function serveGatewayApi(): Promise<void> {
  const files = process.env.RINGWALL_TEST_GATEWAY_CRDS;
  if (files) {
    await kubectl("apply", "--server-side", "-f", files);
    await retry(() => kubectl("get", KINDS.map(pluralOf).join()));
    return;
  }
  for (const kind of KINDS) {
    const names = { kind, plural: pluralOf(kind) };
    await serveKind({ group: GROUP, version: "v1", scope: "Namespaced", names });
  }
}

function route(kind: string, from: string, port: number, backendRefs: readonly object[]) {
  const parentRefs = [{ group: "", kind: "Service", namespace: "pay", name: "payments", port }];
  const metadata = { namespace: from, name: "payments" };
  return {
    apiVersion: `${GROUP}/v1`,
    kind,
    metadata,
    spec: { parentRefs, rules: [{ backendRefs }] },
  };
}

function setWeights(stable: number, canary: number): Promise<string> {
  const patch = [stable, canary].map((value, at) => {
    return { op: "replace", path: `/spec/rules/0/backendRefs/${at}/weight`, value };
  });
  const target = ["-n", "pay", "tcproute/payments"];
  return kubectl("patch", ...target, "--type=json", "-p", JSON.stringify(patch));
}

/** Waits until a route's conditions describe its present generation, with these reasons. */
function untilConditions(kind: string, from: string, reasons: Record<string, string>) {
  return retry(async () => {
    const [{ metadata, status }] = await list(pluralOf(kind), "-n", from);
    const current = status.parents
      .filter(({ controllerName }) => controllerName.includes("ringwall"))
      .flatMap(({ conditions }) => conditions)
      .filter(({ observedGeneration }) => observedGeneration === metadata.generation);
    expect(Object.fromEntries(current.map(({ type, reason }) => [type, reason]))).toEqual(reasons);
  });
}

const RESOLVED = { Accepted: "Accepted", ResolvedRefs: "ResolvedRefs" };

// Each test continues where the one before it ended.
describe("TCPRoutes and UDPRoutes", { timeout: 600_000 }, () => {
  let payments: Payments;
  let checkout: Caller;

  const targetsOf = (protocol: string) =>
    payments.targets.filter((target) => target.protocol === protocol);
  const untilShares = (caller: Caller, protocol: string, shares: object, count = 200) =>
    retry(async () => {
      for (const target of targetsOf(protocol))
        expect(deviations(await caller.call(target, count, 5000), shares)).toEqual([]);
    }, 500);

  beforeAll(async () => {
    await runDocumented("follow-routes");
    await retry(converge);
    // The definitions arrive after the registrar has started.
    await serveGatewayApi();
    payments = await createPayments();
    checkout = new Caller(payments.callers[0]);
    await retry(() => payments.expectShares(checkout, { v1: 0.5, v2: 0.5 }, 60));
  }, 600_000);

  afterAll(async () => {
    checkout?.[Symbol.dispose]();
    await kubectl("delete", "crd", ...KINDS.map((kind) => `${pluralOf(kind)}.${GROUP}`));
    await removePayments();
  });

  it("kubectl alone takes the guide's canary from 1 % to 100 %, and no call fails", async () => {
    for (const { name, text } of askedFiles("docs/kubernetes/routes.md"))
      await writeFile(join(workDirectory(), name), text);
    const counts = await checkout.callDuring(targetsOf("tcp"), async () => {
      using observer = new Caller(payments.callers[1]);
      await runDocumented("canary");
      await untilShares(observer, "tcp", { v1: 0.99, v2: 0.01 });
      const preview = await runDocumented("canary", 1);
      expect(preview).toMatch(/payments-canary 1 %.*→.*payments-canary 50 %/s);
      await untilShares(observer, "tcp", { v1: 0.5, v2: 0.5 });
      await rollOut("v2");
      await runDocumented("canary", 2);
      await untilShares(observer, "tcp", { v2: 1 });
      // The stable Deployment gets the new version, and takes the calls back.
      const { name } = await podOf("v1");
      await kubectl("set", "env", "-n", "pay", "deployment/v1", "VERSION=promoted");
      await kubectl("wait", "-n", "pay", "--for=delete", `pod/${name}`, "--timeout=3m");
      await setWeights(100, 0);
      await untilShares(observer, "tcp", { promoted: 1 });
    });
    process.stdout.write(`the canary's calls: ${JSON.stringify(counts)}\n`);
    expect(Object.keys(counts).sort()).toEqual(["promoted", "v1", "v2"]);
    await untilConditions("TCPRoute", "pay", RESOLVED);
    const explained = await ringwall("explain", "route", payments.callers[0].id, PAYMENTS);
    expect(explained).toContain("TCPRoute pay/payments");
  });

  it("every patch reaches the kernel", async () => {
    const times: { patch: number; whole: number }[] = [];
    for (let round = 0; round < 20; round++) {
      const [wanted, stable] = round % 2 === 0 ? ["v2", 0] : ["promoted", 1];
      const start = performance.now();
      await setWeights(stable, 1 - stable);
      const patch = performance.now() - start;
      const answer = async () => Object.keys(await checkout.call(payments.targets[0], 1));
      await retry(async () => expect(await answer()).toEqual([wanted]), 10);
      times.push({ patch, whole: performance.now() - start });
    }
    const sorted = (key: string) =>
      times.map((each) => Math.round(each[key])).sort((a, b) => a - b);
    const [whole, patch] = [sorted("whole"), sorted("patch")];
    process.stdout.write(
      `from the start of kubectl patch to the first moved call: median ${whole[10]} ms, ` +
        `slowest ${whole[19]} ms; kubectl itself: median ${patch[10]} ms\n`,
    );
  });

  it("the guide's TrafficRoute goes before the TCPRoute, for its callers", async () => {
    await setWeights(0, 1);
    await ringwall("apply", "-f", join(workDirectory(), "payments.yaml"), "--wait", "120");
    await untilShares(checkout, "tcp", { promoted: 0.9, v2: 0.1 });
    using other = new Caller(payments.callers[1]);
    await untilShares(other, "tcp", { v2: 1 });
    await ringwall("delete", "traffic-route", PAYMENTS, "--wait", "120");
    await setWeights(1, 0);
  });

  it("a UDPRoute leads a port to another port of another Service", async () => {
    const spec = {
      selector: { track: "canary" },
      ports: [{ port: 9, targetPort: 8080, protocol: "UDP" }],
    };
    const metadata = { namespace: "pay", name: "echo" };
    await apply([
      { apiVersion: "v1", kind: "Service", metadata, spec },
      route("UDPRoute", "pay", 7, [{ name: "echo", port: 9 }]),
    ]);
    await untilShares(checkout, "udp", { v2: 1 });
    await untilShares(checkout, "tcp", { promoted: 1 });
  });

  it("another namespace's route moves only its own pods, and needs a grant", async () => {
    await apply(namespace("till"));
    const { node } = payments.callers[0];
    const [pod] = await startPods([
      { namespace: "till", name: "till", node, container: { command: IDLE_COMMAND } },
    ]);
    try {
      using till = new Caller(pod);
      const own = route("TCPRoute", "till", 80, [
        { namespace: "pay", name: "payments-canary", port: 80 },
      ]);
      await apply([own]);
      await untilConditions("TCPRoute", "till", { ...RESOLVED, ResolvedRefs: "RefNotPermitted" });
      await untilShares(till, "tcp", { ECONNREFUSED: 1 }, 20);
      const spec = {
        from: [{ group: GROUP, kind: "TCPRoute", namespace: "till" }],
        to: [{ group: "", kind: "Service" }],
      };
      const metadata = { namespace: "pay", name: "till" };
      await apply([{ apiVersion: `${GROUP}/v1`, kind: "ReferenceGrant", metadata, spec }]);
      await untilConditions("TCPRoute", "till", RESOLVED);
      await untilShares(till, "tcp", { v2: 1 });
      await untilShares(checkout, "tcp", { promoted: 1 });
      await remove([own]);
      await untilShares(till, "tcp", { promoted: 1 });
    } finally {
      await removeNamespaces("till");
    }
  });

  it("a hand-written EndpointSlice gives its Service its share", async () => {
    const { addresses } = await podOf("v1");
    const ports = [{ name: "http", port: 80 }];
    const metadata = { namespace: "pay", name: "legacy" };
    const slices = addresses.map((address, at) => ({
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: {
        ...metadata,
        name: `legacy-${at}`,
        labels: { "kubernetes.io/service-name": "legacy" },
      },
      addressType: address.includes(":") ? "IPv6" : "IPv4",
      ports: [{ name: "http", port: 8080 }],
      endpoints: [{ addresses: [address] }],
    }));
    const spec = { ports, ipFamilyPolicy: "PreferDualStack" };
    await apply([{ apiVersion: "v1", kind: "Service", metadata, spec }, ...slices]);
    const backend = (name: string) => [
      { op: "replace", path: "/spec/rules/0/backendRefs/0/name", value: name },
    ];
    const patch = ["patch", "-n", "pay", "tcproute/payments", "--type=json", "-p"];
    await kubectl(...patch, JSON.stringify(backend("legacy")));
    await setWeights(75, 25);
    await untilShares(checkout, "tcp", { promoted: 0.75, v2: 0.25 });
  });

  it("the share of a backend without endpoints is refused", async () => {
    await kubectl("scale", "-n", "pay", "deployment/v2", "--replicas=0");
    await untilShares(checkout, "tcp", { promoted: 0.75, ECONNREFUSED: 0.25 });
  });

  it("without the option, kube-proxy has the calls again", async () => {
    const upgrade = `helm upgrade ringwall "$CHART" -n ringwall --reuse-values --wait`;
    await run("bash", ["-c", `${upgrade} --set gatewayRoutes=false`]);
    await untilShares(checkout, "tcp", { promoted: 1 });
    await retry(converge);
  });
});
