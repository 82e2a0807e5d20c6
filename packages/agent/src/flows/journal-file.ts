import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { FlowJournalSchema, FlowSchema } from "@ringwall/wire";
import { replaceFile } from "../store/durable-file.ts";
import { frame, unframe } from "../store/frame.ts";
import { type FlowCounter, FlowJournal, type LastReading } from "./flow-journal.ts";
import { decodeFlowKey, decodePage, encodeFlowKey, encodePage } from "./page-messages.ts";
import { formatFlowKey } from "./parse-flow-table.ts";

const MAGIC = "RWFLOWS1";
/** Names of the journal files in the state directory. Both have the same format. */
const NAMES = { inbound: "flows", outbound: "flows-outbound" } as const;

/**
 * Persists a flow journal. The saved counters are valid only for the kernel table that the file
 * names.
 */
export class JournalFile {
  readonly #workload: string;
  readonly #path: string;

  constructor(workload: string, directory: string, direction: keyof typeof NAMES = "inbound") {
    this.#workload = workload;
    this.#path = join(directory, NAMES[direction]);
  }

  /**
   * Loads the journal. Returns an empty one if the file is missing or unusable, with the reason in
   * `fault` if it is unusable.
   */
  async load(boot: string): Promise<{ readonly journal: FlowJournal; readonly fault: string }> {
    try {
      const framed = unframe(MAGIC, await readFile(this.#path));
      if (!framed.ok) throw new Error(framed.why);
      const message = fromBinary(FlowJournalSchema, framed.payload);
      if (message.workload !== this.#workload) {
        throw new Error(`it belongs to workload "${message.workload}"`);
      }
      const counted = new Map<string, FlowCounter>();
      for (const flow of message.counted) {
        const key = decodeFlowKey(flow);
        const { connections, lastUnixS } = flow;
        counted.set(formatFlowKey(key), {
          key,
          packets: Number(connections),
          lastS: Number(lastUnixS),
        });
      }
      const last: LastReading = {
        table: message.table,
        boot: message.boot,
        counted,
        readS: Number(message.readUnixS),
        lost: Number(message.lost),
        lostAnswers: Number(message.lostAnswers),
      };
      return {
        journal: new FlowJournal(boot, last, message.pages.map(decodePage), message.lastId),
        fault: "",
      };
    } catch (thrown) {
      const isNew = thrown instanceof Error && "code" in thrown && thrown.code === "ENOENT";
      const fault = isNew ? "" : `${this.#path} can't be used: ${String(thrown)}`;
      return { journal: new FlowJournal(boot), fault };
    }
  }

  /** Saves the journal and returns its size in bytes. Rejects with the file system's error. */
  async save({ last, lastId, pages }: FlowJournal): Promise<number> {
    if (last === undefined) return 0;
    const message = create(FlowJournalSchema, {
      workload: this.#workload,
      lastId,
      table: last.table,
      boot: last.boot,
      readUnixS: BigInt(last.readS),
      lost: BigInt(last.lost),
      lostAnswers: BigInt(last.lostAnswers),
      counted: [...last.counted.values()].map(({ key, packets, lastS }) =>
        create(FlowSchema, {
          ...encodeFlowKey(key),
          connections: BigInt(packets),
          lastUnixS: BigInt(lastS),
        }),
      ),
      pages: pages.map(encodePage),
    });
    const bytes = frame(MAGIC, toBinary(FlowJournalSchema, message));
    await replaceFile(this.#path, bytes);
    return bytes.length;
  }
}
