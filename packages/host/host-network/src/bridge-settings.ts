/** Changes the settings of bridges and their ports. */
import type { Netns } from "@ringwall/netlink";
import type { Link } from "./links.ts";
import { encodeHairpin, encodeIgnoreLinkLocal } from "./rtnetlink/link-messages.ts";
import { send } from "./rtnetlink/send.ts";

/** Keeps a bridge from learning MAC addresses from link-local frames. Rejects if the kernel refuses. */
export function ignoreLinkLocal(netns: Netns, { index }: Pick<Link, "index">): Promise<void> {
  return change(netns, [encodeIgnoreLinkLocal(index)]);
}

/** Lets bridge ports get their own frames back. Rejects if one fails or is gone, after changing the others. */
export function turnOnHairpin(netns: Netns, ports: readonly Pick<Link, "index">[]): Promise<void> {
  return change(
    netns,
    ports.map(({ index }) => encodeHairpin(index)),
  );
}

async function change(netns: Netns, requests: readonly Buffer[]): Promise<void> {
  const [error] = (await send(netns, requests)).errors;
  if (error !== undefined) throw error;
}
