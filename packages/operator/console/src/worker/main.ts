import { SocketOperator } from "@ringwall/client/socket";
import type { ToWorker } from "../shared/queries.ts";
import { ConnectionTracker } from "./connection-tracker.ts";
import { FleetView } from "./fleet-view.ts";
import { FlowStore } from "./flow-store.ts";
import { LiveFleet } from "./live-fleet.ts";
import { createQueryHandlers } from "./query-handlers.ts";
import { Subscriptions } from "./subscriptions.ts";

const link = new ConnectionTracker(() => {
  fleetView.isOld = link.isLost;
  if (!link.isLost) live.resetGracePeriods();
  subscriptions.changed();
});
const address = new URL("/socket", location.href);
address.protocol = address.protocol.replace("http", "ws");
const operator = new SocketOperator(address.href, (state) => link.update(state));
const live = new LiveFleet(operator, () => subscriptions.changed(), new AbortController().signal);
const fleetView = new FleetView(live);
const flows = new FlowStore(operator, () => subscriptions.changed());
const subscriptions = new Subscriptions(
  createQueryHandlers({ operator, live, fleetView, link, flows }),
  (message) => postMessage(message),
);

addEventListener("message", ({ data }: MessageEvent<ToWorker>) => {
  if (data.do === "end") subscriptions.close(data.id);
  else subscriptions.open(data.id, data.name, data.ask);
});
live.start();
