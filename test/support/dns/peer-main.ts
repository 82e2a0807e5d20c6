/** The process of a `DnsPeer`. It ends with its parent. */
import * as client from "./client.ts";
import * as resolver from "./resolver.ts";

const operations = { ...client, ...resolver };
export type Operations = typeof operations;

process.on("disconnect", () => process.exit());
process.on("message", async ([id, name, args]: [number, keyof Operations, unknown[]]) => {
  try {
    process.send?.({ id, value: await Reflect.apply(operations[name], undefined, args) });
  } catch (error) {
    process.send?.({ id, error });
  }
});
