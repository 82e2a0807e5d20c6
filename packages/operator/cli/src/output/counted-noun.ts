/** Returns what delivery counts consist of. Guests are counted too, and they have no agent. */
export function countedNoun(hasGuests: boolean | undefined): "agent" | "workload" {
  return hasGuests === true ? "workload" : "agent";
}
