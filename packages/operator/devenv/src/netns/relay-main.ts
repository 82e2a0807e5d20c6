// Runs in the lab's switch namespace and relays the agents' connections towards NATS.
import { relay } from "./relay.ts";

const [path = "", port = "4222"] = process.argv.slice(2);
await relay({ host: "::", port: Number(port) }, { path });
process.stdout.write("ready\n");
// Exit when the parent does, which closes stdin.
process.stdin.resume().once("end", () => process.exit(0));
