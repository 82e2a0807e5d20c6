/** DNS peers in a virtual machine. They share a serial port, because a script for each call is slow. */
import { EventEmitter, once } from "node:events";
import { createInterface } from "node:readline";
import type { Peer } from "../../../support/dns/name-network.ts";
import type { VirtualMachine } from "./virtual-machine.ts";

/** Passes each line to the peer in the namespace that it names, and starts that peer if needed. */
const DISPATCH = `while (<STDIN>) {
  my ($netns, $call) = split " ", $_, 2;
  $peers{$netns} or open($peers{$netns}, "|-", "ip netns exec $netns node --max-opt=0 /payload/peer.mjs");
  syswrite($peers{$netns}, $call);
}`;

/** Returns a function that gives the peer of a namespace. */
export function connectPeers(vm: VirtualMachine): (netns: string) => Peer {
  const port = vm.openPort();
  const results = new EventEmitter();
  createInterface(port)
    .on("error", () => undefined)
    .on("line", (line) => {
      const result = JSON.parse(line);
      results.emit(String(result.id), result);
    });
  const started = vm.sh(
    "exec 3<>/dev/ttyS2",
    "stty raw -echo 115200 <&3",
    `perl -e '${DISPATCH}' <&3 >&3 2>/dev/console &`,
  );
  let nextId = 0;
  return (netns) => ({
    async call(name, ...args) {
      await started;
      const id = nextId++;
      port.write(`${netns} ${JSON.stringify([id, name, args])}\n`);
      const [{ value, error }] = await once(results, String(id));
      if (error !== undefined) throw new Error(error);
      return value;
    },
  });
}
