import { SocketOperator } from "@ringwall/client/socket";
import type { ToWorker } from "../shared/questions.ts";
import { answerers } from "./answerers.ts";
import { Link } from "./link.ts";
import { LiveEstate } from "./live-estate.ts";
import { Picture } from "./picture.ts";
import { Subscriptions } from "./subscriptions.ts";

const link = new Link(() => {
  picture.isOld = link.isLost;
  if (!link.isLost) live.forgive();
  subscriptions.changed();
});
const address = new URL("/socket", location.href);
address.protocol = address.protocol.replace("http", "ws");
const operator = new SocketOperator(address.href, (state) => link.take(state));
const live = new LiveEstate(operator, () => subscriptions.changed(), new AbortController().signal);
const picture = new Picture(live);
const subscriptions = new Subscriptions(answerers({ operator, live, picture, link }), (message) =>
  postMessage(message),
);

addEventListener("message", ({ data }: MessageEvent<ToWorker>) => {
  if (data.do === "end") subscriptions.close(data.id);
  else subscriptions.open(data.id, data.name, data.ask);
});
live.start();
