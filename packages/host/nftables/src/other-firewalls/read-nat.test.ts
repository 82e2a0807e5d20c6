import { expect, it } from "vitest";
import { runNft } from "../driver/run-nft.ts";
import { findTranslation } from "./follow-nat.ts";
import { readNatHooks } from "./read-nat.ts";

it.each([
  ["a target without a name", [{ xt: null }], "", []],
  ["a target that it cannot load", [], "XT target MASQUERADE not found", []],
  ["a target that is not known", [{ xt: { type: "target", name: "FULLCONENAT" } }], "", []],
  ["a statement that it prints as text", ["fullcone"], "", []],
  ["a map without its verdicts", [{ vmap: { key: {}, data: { set: ["docker0"] } } }], "", []],
  ["a target that only logs", [{ xt: { type: "target", name: "LOG" } }], "", undefined],
  ["a rule that only counts", [], "", undefined],
])("reads how an old nft lists %s", async (_, target, warning, exempt) => {
  const chain = {
    family: "ip",
    table: "nat",
    name: "POSTROUTING",
    type: "nat",
    hook: "postrouting",
  };
  const listing = JSON.stringify({
    nftables: [{ chain }, { rule: { expr: [{ counter: {} }, ...target] } }],
  });
  const nft = ["sh", "-c", 'echo "$0"; echo "$1" >&2', listing, warning];
  const { hooks } = await readNatHooks(
    { nft, commandOf: () => ["false"], read: async () => undefined },
    [],
    (command, args) => runNft(command, args),
  );
  const source = { address: "172.17.0.2", device: "docker0", isOnUplink: false };
  expect(await findTranslation(hooks, source)).toEqual(exempt);
});
