/** Reads nft's own listing of a table, to compare it with what the agent reads over netlink. */
import { BODY_CHAIN, type LiveRule, type LiveTable } from "@ringwall/nftables";
import { TWIN_COMMENT } from "../../../packages/host/nftables/src/table/live-table.ts";

/** The fields that are read, of all kinds of object. */
interface Listed {
  name: string;
  flags?: unknown;
  chain: string;
  comment?: string;
  expr: { counter?: { packets: number } }[];
  elem?: unknown[];
}

/** Parses the output of `nft -j -n list table`. nft prints rules in its own way, so there is no frame. */
export function readNftListing(json: string): LiveTable {
  const objects: Record<string, Listed>[] = JSON.parse(json).nftables;
  const of = (...kinds: string[]) =>
    objects.flatMap((each) => kinds.flatMap((kind) => each[kind] ?? []));
  const isBody = ({ name }: Listed) => name.startsWith(BODY_CHAIN);
  const rules: LiveRule[] = of("rule")
    .filter(({ comment }) => comment !== TWIN_COMMENT)
    .map(({ chain, comment = "", expr }) => ({
      chain,
      comment,
      packets: BigInt(expr.find((each) => each.counter)?.counter?.packets ?? 0),
    }));
  return {
    frame: new Map(),
    body: of("chain").find(isBody)?.name.slice(BODY_CHAIN.length) as LiveTable["body"],
    isDormant: of("table")[0]?.flags !== undefined,
    chains: new Map(
      of("chain").flatMap((each) => (isBody(each) ? [] : [[each.name, "hook" in each]])),
    ),
    rules,
    members: new Map(of("set", "map").map(({ name, elem = [] }) => [name, elem])),
  };
}
