/** The kernel's events about links, addresses and routes. The numbers are from linux/rtnetlink.h. */

import { type Relay, startRelay } from "./relay.ts";
import { encodeMessage, HEADER_BYTES, MESSAGE, typeOf } from "./relay-messages.ts";

/** What an event is about. `fdb` is the forwarding database of a bridge or a VXLAN device. */
export type NetworkPart = "link" | "address" | "route" | "fdb";

/** Deleting a next hop deletes its IPv4 routes without an event, so next hops count as routes. */
const PARTS: Readonly<Record<NetworkPart, Readonly<Record<"groups" | "types", number[]>>>> = {
  link: { groups: [1], types: [16, 17] },
  address: { groups: [5, 9], types: [20, 21] },
  route: { groups: [7, 11, 32], types: [24, 25, 104, 105] },
  fdb: { groups: [3], types: [28, 29] },
};
const BRIDGE_FAMILY = 7;
/** A relay that lags by more than this is not trusted. */
const CATCH_UP_MS = 2000;
/** A timer that fires this late shows that this process was stalled, and has not read the answer yet. */
const STALL_MS = 250;
/**
 * RTM_GETADDR with NLM_F_ACK but without NLM_F_REQUEST, which the kernel only acknowledges. SELinux logs or
 * refuses NLMSG_NOOP on this kind of socket (`selinux_netlink_send` in security/selinux/hooks.c).
 */
const CATCH_UP_MESSAGE = encodeMessage({ type: 22, flags: 0x4 });

export interface NetworkRelay extends Relay {
  /**
   * Resolves to true once every earlier event has been received, because the kernel acknowledges a
   * request behind them. A relay that loses an event ends, and one that does not answer is killed.
   */
  catchUp(): Promise<boolean>;
}

/** Reports the events about `parts`. `launcher` is a prefix such as `ip netns exec NAME`. */
export function followNetwork(
  launcher: readonly string[],
  parts: readonly NetworkPart[],
  receive: (part: NetworkPart) => void,
): NetworkRelay | undefined {
  const waiting: ((hasAnswered: boolean) => void)[] = [];
  const groups = parts.flatMap((part) => PARTS[part].groups);
  const mask = groups.reduce((sum, group) => sum + 2 ** (group - 1), 0);
  const relay = startRelay([...launcher, "nft"], `network=${mask}`, (message) => {
    const type = typeOf(message);
    if (type === MESSAGE.error) return waiting.shift()?.(true);
    const part = parts.find((each) => PARTS[each].types.includes(type));
    // The forwarding database shares its events with ARP, whose entries change all the time.
    if (part !== undefined && (part !== "fdb" || message[HEADER_BYTES] === BRIDGE_FAMILY))
      receive(part);
  });
  if (relay === undefined) return undefined;
  const { child } = relay;
  let hasEnded = false;
  child.once("close", () => {
    hasEnded = true;
    for (const answer of waiting.splice(0)) answer(false);
  });
  const catchUp = async (): Promise<boolean> => {
    if (hasEnded) return false;
    let timer: NodeJS.Timeout | undefined;
    return new Promise<boolean>((resolve) => {
      waiting.push(resolve);
      const wait = () => {
        const dueMs = performance.now() + CATCH_UP_MS;
        timer = setTimeout(() => {
          if (performance.now() - dueMs > STALL_MS) return wait();
          child.kill("SIGKILL");
          resolve(false);
        }, CATCH_UP_MS);
      };
      wait();
      child.stdin.write(CATCH_UP_MESSAGE);
    }).finally(() => clearTimeout(timer));
  };
  return { ...relay, catchUp };
}
