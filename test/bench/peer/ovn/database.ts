import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { setTimeout } from "node:timers/promises";

const DEADLINE_MS = 180_000;
const RETRY_MS = 20;

type Row = Readonly<Record<string, unknown>>;

/** One operation of a transaction, as in RFC 7047. */
export type Operation = Row;

interface Reply {
  readonly error: unknown;
  readonly result: readonly ({ error?: string; rows?: readonly Row[] } | null)[];
}

/** A client of OVSDB that runs one transaction at a time. Starting `ovn-nbctl` would add its own time. */
export class Database {
  /** The address for OVN's programs. */
  readonly remote: string;
  readonly #name: string;
  readonly #socket: Socket;

  private constructor(name: string, path: string, socket: Socket) {
    this.remote = `unix:${path}`;
    this.#name = name;
    this.#socket = socket.setEncoding("utf8");
  }

  /** Connects once the server listens. */
  static async connect(name: string, path: string): Promise<Database> {
    const untilMs = performance.now() + DEADLINE_MS;
    for (;;) {
      const socket = connect(path);
      try {
        await once(socket, "connect");
        return new Database(name, path, socket);
      } catch (error) {
        if (performance.now() > untilMs) throw error;
        await setTimeout(RETRY_MS);
      }
    }
  }

  /** Returns the rows that the operations select. */
  async transact(...operations: readonly Operation[]): Promise<readonly Row[]> {
    const params = [this.#name, ...operations];
    this.#socket.write(JSON.stringify({ id: 0, method: "transact", params }));
    const { error, result } = await this.#reply();
    const failure = error ?? result.find((each) => each?.error !== undefined);
    if (failure) throw new Error(`${this.#name}: ${JSON.stringify(failure)}`);
    return result.flatMap((each) => each?.rows ?? []);
  }

  /** Waits until every row of the table has these values. */
  async until(table: string, row: Row): Promise<void> {
    const condition = { where: [], columns: Object.keys(row), until: "==", rows: [row] };
    await this.transact({ op: "wait", table, timeout: DEADLINE_MS, ...condition });
  }

  async #reply(): Promise<Reply> {
    let text = "";
    for (;;) {
      await once(this.#socket, "readable");
      const more: string | null = this.#socket.read();
      if (more === null) throw new Error(`${this.#name} closed the connection`);
      text += more;
      try {
        return JSON.parse(text);
      } catch {
        // Messages have no framing: the reply is complete once it parses.
      }
    }
  }
}

/** Inserts a row. Other rows of the transaction can refer to it by `id`. */
export function insert(table: string, row: Row, id?: string): Operation {
  return { op: "insert", table, row, ...(id !== undefined && { "uuid-name": identifier(id) }) };
}

/** Refers to rows that the same transaction inserts. */
export function references(ids: readonly string[]): unknown {
  return ["set", ids.map((id) => ["named-uuid", identifier(id)])];
}

/** Turns a name into one that OVSDB and OVN's match expressions accept. */
export function identifier(name: string): string {
  return name.replaceAll(/\W/g, "_");
}
