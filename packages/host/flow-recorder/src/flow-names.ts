import type { NameLearner } from "@ringwall/domain-names";
import type { FlowJournal } from "./journal/flow-journal.ts";

/** What a recorder uses of the agent's name learner. */
export type FlowNames = Pick<NameLearner, "namesOf" | "isActive">;

/** Gives names to the outbound flows that the journals have seen since the last call. */
export async function attachNames(
  journals: readonly FlowJournal[],
  learner: FlowNames | undefined,
): Promise<void> {
  const seen = journals.map((journal) => ({ journal, flows: journal.takeSeenFlows() }));
  if (learner?.isActive !== true) return;
  const addresses = new Set(seen.flatMap(({ flows }) => flows.map(({ key }) => key.source)));
  if (addresses.size === 0) return;
  const names = await learner.namesOf([...addresses]);
  for (const { journal, flows } of seen) {
    for (const flow of flows) journal.today?.addNames(flow, names.get(flow.key.source) ?? []);
  }
}
