// Repeat a run with RINGWALL_TEST_SEED.
import { SeededRandom } from "@ringwall/testkit";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { SEED } from "../../../support/seed.ts";
import { Caller } from "./harness/caller.ts";
import { kubectl, list } from "./harness/kubectl.ts";
import { CONTROLS_MACHINES } from "./harness/machines.ts";
import {
  createPayments,
  endDeletedPods,
  type Payments,
  paymentsRoute,
  podOf,
  removePayments,
} from "./harness/payments.ts";
import { acceptHeldState } from "./harness/recovery.ts";
import { applyDocuments, converge, ringwall } from "./harness/ringwall.ts";
import { retry, runDocumented } from "./harness/shell.ts";

const STEP_MS = 900_000;
/** A node may use its last endpoints until its lease ends, so deleted pods serve until a step ends them. */
const GRACE_SECONDS = 900;

const random = new SeededRandom(SEED);
const isSmall = CONTROLS_MACHINES && process.env.RINGWALL_TEST_PROFILE !== "ha";

// The route leads to v2 alone, and kube-proxy to both versions.
describe.runIf(isSmall)("routed calls through outages (own cluster only)", () => {
  let payments: Payments;
  let routed: Caller;
  let control: Caller;
  let observer: Caller;

  beforeAll(async () => {
    process.stdout.write(`the steps follow RINGWALL_TEST_SEED=${SEED}\n`);
    payments = await createPayments(GRACE_SECONDS);
    const [checkout, other] = payments.callers;
    [routed, control, observer] = [new Caller(checkout), new Caller(other), new Caller(checkout)];
    await retry(() => payments.expectShares(control, { v1: 0.5, v2: 0.5 }, 60));
    await applyDocuments(paymentsRoute({ v2: 1 }));
  });

  afterAll(async () => {
    for (const caller of [routed, control, observer]) caller?.[Symbol.dispose]();
    vi.unstubAllEnvs();
    await kubectl("scale", "-n", "pay", "deployments", "--all", "--replicas=0");
    await retry(async () => {
      await endDeletedPods();
      expect(await list("pods", "-n", "pay", "-l", "app=payments")).toEqual([]);
    });
    await removePayments();
  });

  const answers = async () => Object.keys(await observer.call(payments.targets[0], 30)).sort();
  const untilKubeProxy = () => retry(async () => expect(await answers()).toContain("v1"), 1000);
  const scale = (replicas: number) =>
    kubectl("scale", "-n", "ringwall", "statefulset/control-plane", `--replicas=${replicas}`);
  const deletePods = (name: string) =>
    kubectl("delete", "pods", "-n", "ringwall", "-l", `app.kubernetes.io/name=${name}`);

  /** Starts new pods for v2, and sometimes for v1. The old ones go on serving. */
  async function replacePods(): Promise<void> {
    const versions = random.pick([["v2"], ["v1", "v2"]]);
    await kubectl("rollout", "restart", "-n", "pay", "deployment", ...versions);
    for (const version of versions) await podOf(version);
  }

  /** Leaves every node's last endpoints dead, so that a call through the route would fail. */
  async function outdateEndpoints(): Promise<void> {
    await untilKubeProxy();
    for (let rounds = random.between(1, 2); rounds > 0; rounds--) {
      await replacePods();
      await endDeletedPods();
    }
  }

  /** New pods can be ready here while they still wait for their policies, and so are closed. */
  const restarts = {
    "the control plane restarts": () => Promise.all([deletePods("control-plane"), replacePods()]),
    "NATS restarts": () => Promise.all([deletePods("nats"), replacePods()]),
  };

  const steps: Record<string, () => Promise<unknown>> = {
    "the control plane stops, and returns": async () => {
      await scale(0);
      try {
        await outdateEndpoints();
      } finally {
        await scale(1);
      }
    },
    "a restore holds the nodes, until the state is accepted": async () => {
      const variables = {
        BACKUP: "routes.backup",
        PROFILE: "small",
        STORE: `routes-${Date.now()}`,
      };
      for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
      await ringwall("backup", `${process.env.RINGWALL_TEST_DIR}/${variables.BACKUP}`);
      await applyDocuments(paymentsRoute({ v2: random.between(2, 99) }));
      await replacePods();
      await runDocumented("restore");
      await retry(async () => expect(await ringwall("get", "workloads")).toContain("HELD"), 1000);
      await outdateEndpoints();
      expect(await answers()).toEqual(["v1", "v2"]);
      await acceptHeldState();
    },
    ...restarts,
  };

  for (const [name, step] of random.shuffled(Object.entries(steps))) {
    it(`${name}, and no routed call fails`, { timeout: STEP_MS }, async () => {
      const working = step().then(async () => {
        await retry(async () => converge({ pods: [await podOf("v2")] }), 1000);
        await endDeletedPods();
        await retry(async () => expect(await answers()).toEqual(["v2"]), 1000);
      });
      const [ours, theirs] = await Promise.all(
        [routed, control].map((caller) => caller.callDuring(payments.targets, () => working)),
      );
      process.stdout.write(`${name}: ${JSON.stringify({ routed: ours, kubeProxy: theirs })}\n`);
      const failures = ({ v1, v2, ...others }) => others;
      expect(failures(ours)).toEqual({});
      // kube-proxy calls every ready pod, also a closed one.
      const { silent, ...answered } = theirs;
      expect(failures(name in restarts ? answered : theirs)).toEqual({});
    });
  }
});
