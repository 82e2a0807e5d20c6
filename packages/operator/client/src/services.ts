import { OperatorError } from "@ringwall/basics";
import type { ServiceStatusResponse } from "@ringwall/wire";
import type { Operator } from "./operator.ts";
import type { LiveTree } from "./tree.ts";

const ANSWER_WAIT_MS = 500;

/** Returns the status of every service instance that responds, sorted by service and instance. */
export async function listServices(
  operator: Operator,
  waitMs: number = ANSWER_WAIT_MS,
): Promise<ServiceStatusResponse[]> {
  const answers = await operator.callAll("service.status", {}, waitMs);
  const key = (answer: ServiceStatusResponse) => `${answer.service} ${answer.instance}`;
  return answers.sort((a, b) => (key(a) < key(b) ? -1 : 1));
}

/** Returns the environment for a change: `asked` if given, otherwise the control plane's. */
export async function environmentFor(
  operator: Operator,
  tree: LiveTree,
  asked: string | undefined,
): Promise<string> {
  if (asked !== undefined) return asked;
  if (tree.environment !== "") return tree.environment;
  const services = await listServices(operator);
  const environment = services.find((service) => service.environment !== "")?.environment;
  if (environment === undefined) {
    throw new OperatorError("usage", "the control plane does not report its environment", {
      hint: "add --env, for example --env prod",
    });
  }
  return environment;
}
