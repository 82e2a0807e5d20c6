import { OperatorError } from "@ringwall/basics";
import { listServices, listWorkloads, type Operator, readConfiguration } from "@ringwall/client";
import { authoredRuleId, findQuarantines, quarantineRuleId } from "@ringwall/policy";
import type { ServiceStatusResponse, WorkloadStatus } from "@ringwall/wire";

const ANSWER_WAIT_MS = 2000;

/** A round ends soon after the first answer, so a gateway that is busy with returning agents may miss some. */
const ROUNDS = 30;

/**
 * Returns the workloads whose quarantine ends if the present state is accepted: held hosts have
 * rules for it, but the configuration lacks it and a version-keeper has no record of it. A workload
 * that the store does not know is named by its address.
 */
export async function findEndingQuarantines(
  operator: Operator,
  held: readonly WorkloadStatus[],
): Promise<string[]> {
  const services = await askServices(operator, held);
  const inForce = new Map(
    services.flatMap((each) => each.heldQuarantines).map(({ ruleId, prefix }) => [ruleId, prefix]),
  );
  if (inForce.size === 0) return [];
  // Any version-keeper may be the one that accepts the state.
  const [first = [], ...others] = services
    .filter(({ service }) => service === "version-keeper")
    .map(({ lostQuarantines }) => lostQuarantines);
  const kept = new Set(first.filter((id) => others.every((ids) => ids.includes(id))));
  const { configuration } = await readConfiguration(operator);
  for (const { workload, rulesets } of findQuarantines(configuration)) {
    kept.add(workload);
    for (const { name, rules = [] } of rulesets) {
      for (const rule of rules) inForce.delete(authoredRuleId(name, rule));
    }
  }
  for (const id of kept) inForce.delete(quarantineRuleId(id));
  if (inForce.size === 0) return [];
  const { workloads } = await listWorkloads(operator);
  const ids = [...workloads.map(({ id }) => id), ...held.map(({ workload }) => workload)];
  const byRule = new Map(ids.map((id) => [quarantineRuleId(id), id]));
  const nameOf = (ruleId: string, prefix: string) =>
    byRule.get(ruleId) ?? (prefix.replace(/\/(32|128)$/, "") || `rule ${ruleId}`);
  return [...new Set(Array.from(inForce, ([ruleId, prefix]) => nameOf(ruleId, prefix)))].sort();
}

/** Asks until a version-keeper and the gateway of each held agent have answered. Throws OperatorError. */
async function askServices(
  operator: Operator,
  held: readonly WorkloadStatus[],
): Promise<ServiceStatusResponse[]> {
  const silent = new Set(held.map(({ gateway }) => `agent-gateway ${gateway}`));
  if (held.length > 0) silent.add("version-keeper");
  const answers = new Map<string, ServiceStatusResponse>();
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const answer of await listServices(operator, ANSWER_WAIT_MS)) {
      const name = `${answer.service} ${answer.instance}`;
      answers.set(name, answer);
      silent.delete(name);
      silent.delete(answer.service);
    }
    if (silent.size === 0) return [...answers.values()];
  }
  const message = `no answer about quarantines from ${[...silent].join(", ")}; nothing was accepted`;
  throw new OperatorError("transport", message, {
    hint: "check `ringwall status`, then run the command again",
  });
}
