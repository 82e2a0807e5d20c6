import type { KnownGuest } from "../../containers/container-plan.ts";

/** A guest in the file `containers`. Release 0.7.0 did not record its networks. */
export type StoredKnownGuest = Omit<KnownGuest, "networks"> & Partial<Pick<KnownGuest, "networks">>;

/** Converts a stored guest. One without networks may have used any. */
export function readKnownGuest(stored: StoredKnownGuest): KnownGuest {
  return { ...stored, networks: stored.networks ?? "unknown" };
}
