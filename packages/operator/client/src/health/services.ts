import type { ServiceStatusResponse } from "@ringwall/wire";
import type { Operator } from "../operator.ts";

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
