import { FlowJournal, type RuntimeWorkload } from "@ringwall/agent";

/**
 * Makes the 18 hosts of `change` send at least as many flow pages as 10,000 real hosts: three a
 * second.
 */
const READ_MS = 4000;
/** Initial number of callers per host. */
const USUAL = 10;
const OCTET = 256;

/**
 * A fake flow source that needs no kernel. Each host sees a few fixed callers, plus new ones while
 * `isNew` is set.
 */
export class Callers {
  /** If true, every read finds a new caller, so the agent sends a flow page immediately. */
  isNew = false;

  /** Creates the flow source for one host. */
  flows(): NonNullable<RuntimeWorkload["flows"]> {
    let callers = USUAL;
    const sinceS = Math.floor(Date.now() / 1000) - 1;
    const read = async (nowS: () => number) => {
      if (this.isNew) callers += 1;
      const members = Array.from({ length: callers }, (_, at) => ({
        source: `10.9.${Math.floor(at / OCTET)}.${at % OCTET}`,
        length: 32,
        protocol: 6,
        port: 443,
        packets: 1,
        idleS: 0,
      }));
      const table = `since_bench_${sinceS}`;
      const reading = { table, members, answered: new Map(), lost: 0, lostAnswers: 0 };
      return { reading, atS: nowS() };
    };
    return {
      kernel: { read, recreate: async (nowS) => nowS(), listOpenFlows: async () => [] },
      file: {
        load: async (boot) => ({ journal: new FlowJournal(boot), fault: "" }),
        save: async () => 0,
      },
      boot: "bench",
      alwaysAccept: [],
      readMs: READ_MS,
    };
  }
}
