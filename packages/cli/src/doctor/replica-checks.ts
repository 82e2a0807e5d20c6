import { messageOf } from "@ringwall/basics";
import { type Bus, compareConfigReplicas } from "@ringwall/bus/client";
import { type Check, fail, listed, ok, warn } from "./check.ts";

const SUBJECT = "history replicas";

/** Checks that every server of a cluster has every commit. A single server gets no check. */
export async function replicaChecks(bus: Bus): Promise<readonly Check[]> {
  if (bus.nc.info?.cluster === undefined) return [];
  try {
    const comparison = await compareConfigReplicas(bus);
    if (comparison === undefined) return [];
    const { damaged, unread } = comparison;
    const checks = damaged.map(({ server, sequence }) =>
      fail(
        SUBJECT,
        `commit ${sequence} is damaged on ${server}, but another server has it`,
        `stop NATS on ${server}, move its jetstream folder aside, and start it; do not restore or accept the state`,
      ),
    );
    if (unread.length > 0) {
      const todo = "check that NATS runs there, see its log, and run ringwall doctor again";
      checks.push(warn(SUBJECT, `could not read all commits from ${listed(unread)}`, todo));
    }
    return checks.length > 0 ? checks : [ok(SUBJECT, "every server has the same commits")];
  } catch (error) {
    return [warn(SUBJECT, `not checked: ${messageOf(error)}`, "run ringwall doctor again")];
  }
}
