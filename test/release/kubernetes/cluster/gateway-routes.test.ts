import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { askedFiles } from "../../../support/docs/commands.ts";
import { deviations } from "../../../support/kernel/route-fleet.ts";
import { chained } from "../../../support/vitest/chained.ts";
import { Caller } from "./harness/caller.ts";
import { removeGatewayApi, serveGatewayApi, stopFollowing } from "./harness/gateway-api.ts";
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
import { documentedBlock, retry, run, runDocumented, workDirectory } from "./harness/shell.ts";

const GROUP = "gateway.networking.k8s.io";
const pluralOf = (kind: string) => `${kind.toLowerCase()}s`;
const REACHABLE = "ringwall.io/BackendsReachable";

/** Runs commands that may call the guide's `check_route`. */
function runChecked(commands: string): Promise<string> {
  return run("bash", ["-euo", "pipefail", "-c", `${documentedBlock("check-route")}\n${commands}`]);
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

function setBackend(at: number, value: string): Promise<string> {
  const patch = [{ op: "replace", path: `/spec/rules/0/backendRefs/${at}/name`, value }];
  return kubectl(
    "patch",
    "-n",
    "pay",
    "tcproute/payments",
    "--type=json",
    "-p",
    JSON.stringify(patch),
  );
}

/** Waits until a route's conditions describe its present generation, with these reasons. */
function untilConditions(kind: string, from: string, reasons: Record<string, string>) {
  return retry(async () => {
    const [{ metadata, status }] = await list(pluralOf(kind), "-n", from);
    const current = status.parents
      .filter(({ controllerName }) => controllerName.includes("ringwall"))
      .flatMap(({ conditions }) => conditions)
      .filter(({ observedGeneration }) => observedGeneration === metadata.generation);
    expect(Object.fromEntries(current.map(({ type, reason }) => [type, reason]))).toMatchObject(
      reasons,
    );
  });
}

const RESOLVED = { Accepted: "Accepted", ResolvedRefs: "ResolvedRefs" };
const WORKING = { ...RESOLVED, [REACHABLE]: "BackendsReachable" };

describe("TCPRoutes and UDPRoutes", { timeout: 600_000 }, () => {
  chained();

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
    await removeGatewayApi();
    await removePayments();
  });

  it("kubectl alone takes the guide's canary from 1 % to 100 %, and no call fails", async () => {
    for (const { name, text } of askedFiles("docs/kubernetes/routes.md"))
      await writeFile(join(workDirectory(), name), text);
    const counts = await checkout.callDuring(targetsOf("tcp"), async () => {
      using observer = new Caller(payments.callers[1]);
      await runChecked(documentedBlock("canary"));
      await untilShares(observer, "tcp", { v1: 0.99, v2: 0.01 });
      const preview = await runChecked(documentedBlock("canary", 1));
      expect(preview).toMatch(/payments-canary 1 %.*→.*payments-canary 50 %/s);
      await untilShares(observer, "tcp", { v1: 0.5, v2: 0.5 });
      await rollOut("v2");
      await runChecked(documentedBlock("canary", 2));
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
    await untilConditions("TCPRoute", "pay", WORKING);
    const explained = await ringwall("explain", "route", payments.callers[0].id, PAYMENTS);
    expect(explained).toContain("TCPRoute pay/payments");
  });

  it("the guide's check fails after each edit that breaks calls", async () => {
    // The flag only shortens the wait.
    const check = () =>
      runChecked(
        `kubectl() { command kubectl "$@" $([ "$1" != wait ] || echo --timeout=5s); }; check_route`,
      );
    const expectFailure = async (reason: string) => {
      await expect(check()).rejects.toThrow("timed out");
      await untilConditions("TCPRoute", "pay", { Accepted: "Accepted", [REACHABLE]: reason });
      await retry(async () =>
        expect(await kubectl("get", "events", "-n", "pay")).toContain(reason),
      );
    };
    await setWeights(50, 50);
    await setBackend(1, "payments-canery");
    await expectFailure("BackendNotFound");
    await setBackend(1, "payments-canary");
    await runChecked("check_route");
    await setWeights(0, 0);
    await expectFailure("NoWeight");

    const policy = {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata: { namespace: "pay", name: "canary" },
      spec: { podSelector: { matchLabels: { track: "canary" } } },
    };
    await apply([policy]);
    await setWeights(50, 50);
    await expectFailure("DeniedByPolicy");
    await remove([policy]);
    await runChecked("check_route");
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

  it("a UDP canary keeps its sockets while unrelated Services come", async () => {
    await apply([
      route("UDPRoute", "pay", 7, [
        { name: "payments", port: 7 },
        { name: "echo", port: 9 },
      ]),
    ]);
    await untilShares(checkout, "udp", { promoted: 0.5, v2: 0.5 });
    const sockets = { ...targetsOf("udp")[0], firstSourcePort: 5000 };
    const before = await checkout.call(sockets, 100);
    expect(deviations(before, { promoted: 0.5, v2: 0.5 })).toEqual([]);
    const spec = {
      selector: { track: "stable" },
      ports: [{ port: 9, targetPort: 8080, protocol: "UDP" }],
    };
    for (let number = 1; number <= 5; number++) {
      const name = `unrelated-${number}`;
      await apply([
        { apiVersion: "v1", kind: "Service", metadata: { namespace: "pay", name }, spec },
      ]);
      const address = await kubectl(
        "get",
        "-n",
        "pay",
        `service/${name}`,
        "-o",
        "jsonpath={.spec.clusterIP}",
      );
      // kube-proxy resets the flows in the same round in which it adds the Service.
      const unrelated = { address, port: 9, protocol: "udp" } as const;
      await retry(async () =>
        expect(await checkout.call(unrelated, 1, 500)).toEqual({ promoted: 1 }),
      );
      await checkout.call(sockets, 100, 2000);
    }
    // A reset can lose an answer that is on its way.
    await retry(async () => expect(await checkout.call(sockets, 100, 2000)).toEqual(before));
    process.stdout.write(`the UDP sockets before and after: ${JSON.stringify(before)}\n`);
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
      await apply([{ ...own, spec: { ...own.spec, parentRefs: [{ name: "edge" }] } }]);
      await untilShares(till, "tcp", { promoted: 1 });
      await retry(async () =>
        expect((await list("tcproutes", "-n", "till"))[0].status.parents).toEqual([]),
      );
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
    await setBackend(0, "legacy");
    await setWeights(75, 25);
    await untilShares(checkout, "tcp", { promoted: 0.75, v2: 0.25 });
  });

  it("the share of a backend without endpoints is refused", async () => {
    await kubectl("scale", "-n", "pay", "deployment/v2", "--replicas=0");
    await untilShares(checkout, "tcp", { promoted: 0.75, ECONNREFUSED: 0.25 });
    await untilConditions("TCPRoute", "pay", { ...RESOLVED, [REACHABLE]: "NoEndpoints" });
  });

  it("without the option, kube-proxy has the calls again, and the status is withdrawn", async () => {
    await stopFollowing("gatewayRoutes");
    await retry(async () => {
      const routes = await list("tcproutes,udproutes", "-n", "pay");
      expect(routes.map(({ status }) => status.parents)).toEqual([[], []]);
    });
    await untilShares(checkout, "tcp", { promoted: 1 });
    await retry(converge);
  });
});
