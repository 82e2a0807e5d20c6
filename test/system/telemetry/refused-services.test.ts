import { connectBus } from "@ringwall/bus";
import { keysIn } from "@ringwall/keys";
import { startNats } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { refusedServices } from "../../support/plane/refused-services.ts";

it("refusedServices lists permission violations only for the given services", {
  tags: "core",
}, async () => {
  const nats = await startNats();
  for (const name of ["renderer", "monitor"]) {
    const bus = await connectBus({ url: nats.url, keys: keysIn(nats.keysOf(name)), name });
    bus.nc.publish("rw.audit", "");
    await bus.nc.flush();
    await bus.close();
  }
  expect(await refusedServices(nats, ["registrar", "renderer"])).toEqual([
    'renderer: Publish Violation - Subject "rw.audit"',
  ]);
  await nats.stop();
});
