import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  toBinary,
} from "@bufbuild/protobuf";
import { NriConnection } from "../connection.ts";
import {
  ConfigureRequestSchema,
  ConfigureResponseSchema,
  PodRequestSchema,
  type PodSandboxSchema,
  RegisterPluginRequestSchema,
  SynchronizeRequestSchema,
  SynchronizeResponseSchema,
} from "../gen/nri_pb.ts";

export type Sandbox = MessageInitShape<typeof PodSandboxSchema>;
type Part = MessageInitShape<typeof SynchronizeRequestSchema>;

/** A container runtime's side of NRI. It configures and synchronizes each plugin that registers. */
export class MockRuntime {
  /** The parts of the list that the next plugin receives. */
  parts: readonly Part[] = [{}];
  requestTimeoutMs = 60_000n;
  /** For each completed handshake: the plugin's name, its events, and `more` of each answer. */
  readonly handshakes: { name: string; events: number; more: boolean[] }[] = [];
  socket: Socket | undefined;
  readonly #path: string;
  #server: Server | undefined;
  #connection: NriConnection | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  async start(): Promise<void> {
    this.#server = createServer((socket) => {
      this.socket = socket.on("error", () => undefined);
      this.#connection = new NriConnection(socket, "runtime", async (_method, payload) => {
        const { pluginIdx, pluginName } = fromBinary(RegisterPluginRequestSchema, payload);
        this.#greet(`${pluginIdx}-${pluginName}`).catch(() => socket.destroy());
        return new Uint8Array();
      });
    }).listen(this.#path);
    await once(this.#server, "listening");
  }

  async stop(): Promise<void> {
    this.socket?.destroy();
    await new Promise((resolve) => (this.#server ? this.#server.close(resolve) : resolve(null)));
  }

  async call<Schema extends DescMessage>(
    method: string,
    schema: Schema,
    request: MessageInitShape<Schema>,
  ): Promise<Uint8Array> {
    if (this.#connection === undefined) throw new Error("no plugin has connected");
    return this.#connection.call(method, toBinary(schema, create(schema, request)));
  }

  async send(method: string, pod: Sandbox): Promise<void> {
    await this.call(method, PodRequestSchema, { pod });
  }

  async #greet(name: string): Promise<void> {
    const configure = { runtimeName: "mock", requestTimeout: this.requestTimeoutMs };
    const answer = await this.call("Configure", ConfigureRequestSchema, configure);
    const more: boolean[] = [];
    for (const part of this.parts) {
      const reply = await this.call("Synchronize", SynchronizeRequestSchema, part);
      more.push(fromBinary(SynchronizeResponseSchema, reply).more);
    }
    this.handshakes.push({
      name,
      events: fromBinary(ConfigureResponseSchema, answer).events,
      more,
    });
  }
}
