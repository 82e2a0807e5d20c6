import { acceptedSockets } from "../../../packages/host/host-network/src/index.ts";
import { runIn } from "./packet-probes.ts";

/** Lists the accepted sockets of a namespace, as an agent that runs in it does. */
export function socketsOf(netns: string): ReturnType<typeof acceptedSockets> {
  return acceptedSockets((path) => runIn(netns, ["cat", path]));
}
