import type { SeededRandom } from "@ringwall/testkit";
import { kubectl } from "../harness/kubectl.ts";
import { addNode, drain, removeNode } from "../harness/machines.ts";
import { run } from "../harness/shell.ts";
import { APPS, type Applications, namespaceOf } from "./applications.ts";

const STARTUP_TAINT = "ringwall.io/agent-not-ready";

export interface Step {
  readonly name: string;
  readonly run: () => Promise<unknown>;
}

/**
 * Draws one round, which disturbs a cluster of `nodes` in every way once. The applications change
 * during each disturbance.
 */
export function drawRound(random: SeededRandom, nodes: number, applications: Applications): Step[] {
  const steps = random.shuffled([
    ...Array.from({ length: nodes }, (_, index) => drainStep(`node${index + 1}`)),
    restartStep("the services", "notin (nats,agent,boot-gate)"),
    restartStep("NATS", "in (nats)"),
    restartStep("the agents", "in (agent,boot-gate)"),
    upgradeStep(random.between(1, 999)),
  ]);
  // The first nodes hold the control plane's volumes, so only an added one can be removed.
  const spare = nodes + 1;
  const added = random.below(steps.length);
  steps.splice(added, 0, { name: `add node${spare}`, run: () => addBusyNode(spare) });
  const removal = { name: `remove node${spare}`, run: () => removeNode(spare) };
  steps.splice(random.between(added + 1, steps.length), 0, removal);

  const changes: Step[] = [];
  return steps.map((step) => {
    if (changes.length === 0) changes.push(...drawChanges(random, applications));
    const together = [step, ...changes.splice(0, 2)];
    return {
      name: together.map(({ name }) => name).join(", "),
      run: () => Promise.all(together.map((each) => each.run())),
    };
  });
}

function drawChanges(random: SeededRandom, applications: Applications): Step[] {
  const [rolled, scaled, replicas] = [random.pick(APPS), random.pick(APPS), random.between(1, 3)];
  return random.shuffled([
    {
      name: `roll out ${rolled}`,
      run: () => kubectl("rollout", "restart", "-n", namespaceOf(rolled), `deployment/${rolled}`),
    },
    {
      name: `scale ${scaled} to ${replicas}`,
      run: () =>
        kubectl(
          "scale",
          "-n",
          namespaceOf(scaled),
          `deployment/${scaled}`,
          `--replicas=${replicas}`,
        ),
    },
    { name: "run Jobs", run: () => applications.startJobs() },
    { name: "edit a policy", run: () => applications.editPolicy() },
  ]);
}

function drainStep(node: string): Step {
  return { name: `drain ${node}`, run: () => drain(node).finally(() => kubectl("uncordon", node)) };
}

function restartStep(what: string, names: string): Step {
  return {
    name: `restart ${what}`,
    run: () => kubectl("delete", "pods", "-n", "ringwall", "-l", `app.kubernetes.io/name ${names}`),
  };
}

/** Changes a value of every pod of the chart, so that all of them are replaced. */
function upgradeStep(revision: number): Step {
  const values = [
    `controlPlane.env.TEST_REVISION=${revision}`,
    `agent.env.TEST_REVISION=${revision}`,
    `nats.resources.limits.memory=${1024 + revision}Mi`,
  ];
  const command = `helm upgrade ringwall "$CHART" -n ringwall --reuse-values --wait --timeout 8m`;
  return {
    name: "helm upgrade",
    run: () => run("bash", ["-c", `${command} --set-string ${values.join(",")}`]),
  };
}

/** Adds a node, and moves the pods of `api` to it. They wait for its taint to be removed. */
async function addBusyNode(number: number): Promise<void> {
  const others = ["-l", `kubernetes.io/hostname!=node${number}`];
  await kubectl("cordon", ...others);
  try {
    await kubectl("delete", "pods", "-n", "store", "-l", "app=api");
    await addNode(number, STARTUP_TAINT);
    await kubectl("rollout", "status", "-n", "store", "deployment/api", "--timeout=3m");
  } finally {
    await kubectl("uncordon", ...others);
  }
}
