import { networkInterfaces } from "node:os";
import type { ListInterfaces } from "../guests/table/ipvs-host.ts";

/** Returns the addresses of all interfaces. */
export function interfaceAddresses(list: ListInterfaces = networkInterfaces): readonly string[] {
  return Object.values(list())
    .flatMap((entries) => entries ?? [])
    .map(({ address }) => address);
}
