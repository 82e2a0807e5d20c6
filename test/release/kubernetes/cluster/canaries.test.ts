/** Replays what Flagger and Argo Rollouts write during a rollout and an abort, while a pod keeps calling. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { deviations } from "../../../support/kernel/route-fleet.ts";
import {
  argoRoute,
  flaggerRoute,
  flaggerWaits,
  type ToolRoute,
} from "../../../support/kubernetes/rollout-tools.ts";
import { Caller } from "./harness/caller.ts";
import {
  dropParentPorts,
  removeGatewayApi,
  serveGatewayApi,
  stopFollowing,
} from "./harness/gateway-api.ts";
import { apply, kubectl, list } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES, setProxyMode } from "./harness/machines.ts";
import {
  createPayments,
  type Payments,
  podOf,
  removePayments,
  rollOut,
} from "./harness/payments.ts";
import { converge } from "./harness/ringwall.ts";
import { retry, run, runDocumented } from "./harness/shell.ts";

const readRoute = async () => (await list<ToolRoute>("httproutes", "-n", "pay"))[0];

/** Both tools get the route and update it, and try again after a conflict. The server drops fields that it does not know. */
function update({ spec }: ToolRoute): Promise<string> {
  return retry(async () =>
    run(
      "kubectl",
      ["replace", "--validate=false", "-f", "-"],
      JSON.stringify({ ...(await readRoute()), spec }),
    ),
  );
}

function service(name: string, version: string) {
  const spec = {
    selector: { app: "payments", version },
    ports: [{ name: "http", port: 80, targetPort: 8080 }],
  };
  return { apiVersion: "v1", kind: "Service", metadata: { namespace: "pay", name }, spec };
}

/** The label `version` stands for the hash of a pod template. */
function select(name: string, version: string): Promise<string> {
  return kubectl(
    "patch",
    "-n",
    "pay",
    `service/${name}`,
    "-p",
    JSON.stringify({ spec: { selector: { version } } }),
  );
}

const scaleDown = (version: string) =>
  kubectl("scale", "-n", "pay", `deployment/${version}`, "--replicas=0");

async function scaleUp(version: string): Promise<void> {
  await kubectl("scale", "-n", "pay", `deployment/${version}`, "--replicas=1");
  await podOf(version);
}

describe("HTTPRoutes of rollout tools", { timeout: 900_000 }, () => {
  let payments: Payments;
  let observer: Caller;

  const tcpTargets = () => payments.targets.filter(({ protocol }) => protocol === "tcp");

  /** Waits until this many percent of new connections reach v2. A failed call is never retried. */
  async function untilCanaryHas(percent: number): Promise<void> {
    const shares = Object.entries({ v1: 1 - percent / 100, v2: percent / 100 }).filter(
      ([, share]) => share > 0,
    );
    const answers = new Set<string>();
    await retry(async () => {
      for (const target of tcpTargets()) {
        const counts = await observer.call(target, 200, 20_000);
        for (const answer of Object.keys(counts)) answers.add(answer);
        expect(deviations(counts, Object.fromEntries(shares))).toEqual([]);
      }
    });
    expect([...answers].filter((answer) => answer !== "v1" && answer !== "v2")).toEqual([]);
  }

  async function expectNoFailedCall(name: string, work: () => Promise<void>): Promise<void> {
    using steady = new Caller(payments.callers[0]);
    const counts = await steady.callDuring(tcpTargets(), work);
    process.stdout.write(`the calls during ${name}: ${JSON.stringify(counts)}\n`);
    expect(Object.keys(counts).sort()).toEqual(["v1", "v2"]);
  }

  beforeAll(async () => {
    await serveGatewayApi();
    await runDocumented("follow-http-routes");
    await retry(converge);
    payments = await createPayments();
    observer = new Caller(payments.callers[1]);
    await select("payments", "v1");
    await apply([
      service("payments-primary", "v1"),
      service("payments-canary", "v2"),
      flaggerRoute("payments", 0),
    ]);
    await untilCanaryHas(0);
  }, 600_000);

  afterAll(async () => {
    observer?.[Symbol.dispose]();
    await stopFollowing("httpRoutesByConnection");
    await retry(converge);
    await removeGatewayApi();
    await removePayments();
  }, 600_000);

  it("Flagger aborts one rollout and promotes the next, and no call fails", async () => {
    const turn = () => retry(async () => expect(flaggerWaits(await readRoute())).toBe(false));
    const setCanary = async (percent: number) => {
      await turn();
      await update(flaggerRoute("payments", percent));
    };
    await retry(async () => expect((await readRoute()).status?.parents).toHaveLength(1));
    await scaleDown("v2");
    await expectNoFailedCall("Flagger's rollouts", async () => {
      await scaleUp("v2");
      await setCanary(50);
      await untilCanaryHas(50);
      // A rollback does not wait between these two.
      await setCanary(0);
      await scaleDown("v2");
      await untilCanaryHas(0);

      await scaleUp("v2");
      for (const percent of [25, 50, 75, 100]) {
        await setCanary(percent);
        await untilCanaryHas(percent);
      }
      // The primary gets the canary's pod template.
      await rollOut("v1");
      await setCanary(0);
      await turn();
      await scaleDown("v2");
      await untilCanaryHas(0);
    });
  });

  it("Argo Rollouts does the same, with kube-proxy in iptables mode if the cluster is ours", async () => {
    if (CONTROLS_MACHINES) {
      const [{ node }, { address }] = [payments.callers[0], payments.targets[0]];
      onTestFinished(() => setProxyMode(node, "nftables", address), 300_000);
      await setProxyMode(node, "iptables", address);
    }
    const setCanary = (percent: number) => update(argoRoute("payments", percent));
    const start = async () => {
      await scaleUp("v2");
      await select("payments-canary", "v2");
      await setCanary(25);
      await untilCanaryHas(25);
    };
    await scaleDown("v2");
    await select("payments-canary", "v1");
    await setCanary(0);
    await untilCanaryHas(0);
    await expectNoFailedCall("Argo's rollouts", async () => {
      await start();
      await select("payments-canary", "v1");
      await setCanary(0);
      await untilCanaryHas(0);
      await scaleDown("v2");

      await start();
      for (const percent of [50, 100]) {
        await setCanary(percent);
        await untilCanaryHas(percent);
      }
      // The promotion moves the stable Service to the new pods, and gives it all calls in the same turn.
      await select("payments", "v2");
      await setCanary(0);
      await scaleDown("v1");
      await kubectl(
        "wait",
        "-n",
        "pay",
        "--for=delete",
        "pods",
        "-l",
        "version=v1",
        "--timeout=3m",
      );
      await untilCanaryHas(100);
    });
  });

  it("a route is refused if the CRDs drop its port, until it is written with newer ones", async () => {
    const reason = async () => (await readRoute()).status?.parents[0].conditions[0];
    await scaleUp("v1");
    await select("payments", "v1");
    await select("payments-canary", "v2");
    const installNewer = await dropParentPorts();
    await retry(async () => {
      await update(argoRoute("payments", 100));
      expect((await readRoute()).spec.parentRefs[0]).not.toHaveProperty("port");
    });
    await retry(async () => expect(await reason()).toMatchObject({ reason: "PortDropped" }));
    await untilCanaryHas(0);
    await installNewer();
    await retry(converge);
    expect(await reason()).toMatchObject({ status: "False", reason: "PortDropped" });
    await retry(async () => {
      await update(argoRoute("payments", 100));
      expect(await reason()).toMatchObject({ status: "True" });
    });
    await untilCanaryHas(100);
  });

  it("every new weight reaches the kernel", async () => {
    await scaleUp("v1");
    await select("payments", "v1");
    await select("payments-canary", "v2");
    await update(argoRoute("payments", 0));
    await untilCanaryHas(0);
    const times: number[] = [];
    const kubectlTimes: number[] = [];
    for (let round = 0; round < 20; round++) {
      const [wanted, percent] = round % 2 === 0 ? ["v2", 100] : ["v1", 0];
      const patch = JSON.stringify({ spec: argoRoute("payments", percent).spec });
      const start = performance.now();
      await kubectl("patch", "-n", "pay", "httproute/payments", "--type=merge", "-p", patch);
      kubectlTimes.push(Math.round(performance.now() - start));
      const answer = async () => Object.keys(await observer.call(payments.targets[0], 1));
      await retry(async () => expect(await answer()).toEqual([wanted]), 10);
      times.push(Math.round(performance.now() - start));
    }
    for (const each of [times, kubectlTimes]) each.sort((a, b) => a - b);
    process.stdout.write(
      `from the start of kubectl patch to the first moved call: median ${times[10]} ms, ` +
        `slowest ${times[19]} ms; kubectl itself: median ${kubectlTimes[10]} ms\n`,
    );
  });
});
