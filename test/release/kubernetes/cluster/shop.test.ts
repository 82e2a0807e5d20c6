import { it } from "vitest";
import { assertShopTraffic, readShop } from "./harness/shop.ts";

it("a NetworkPolicy lets one pod call the database, and drops the call of another", {
  tags: "core",
}, async () => {
  await assertShopTraffic(await readShop());
});
