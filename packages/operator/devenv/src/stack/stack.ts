import { writeFile } from "node:fs/promises";
import { createConnection } from "node:net";
import { join } from "node:path";
import { OperatorError } from "@ringwall/basics";
import type { ProgramName } from "@ringwall/installation";
import {
  ALL_IN_ONE_NODE_OPTIONS,
  findProgram,
  provideNatsServer,
  withCompileCache,
} from "@ringwall/installation";
import { initKeys, SERVICE_NAMES } from "@ringwall/keys";
import type { EstateWorkload } from "../estate/read-estate.ts";
import type { SampleTraffic } from "../estate/sample-traffic.ts";
import { checkPort, writeNatsConfiguration } from "./nats-server.ts";
import type { StateDirectory } from "./state-directory.ts";
import { SupervisedProcess } from "./supervised-process.ts";

/** Options of a development control plane. */
export interface StackOptions {
  /** Working directory of the processes. */
  readonly root: string;
  readonly state: StateDirectory;
  readonly port: number;
  readonly prefix: string;
  /** Environment that the control plane serves. */
  readonly environment: string;
  /** Runs each service as its own process, not all of them in one. */
  readonly separate: boolean;
  readonly processEnvironment: Readonly<Record<string, string | undefined>>;
  readonly say: (text: string) => void;
  /** Called with the process id of every child that starts. */
  readonly started: (name: string, pid: number, command: string) => void;
  /** Called when a process can't be kept running. */
  readonly giveUp: (error: OperatorError) => void;
}

const HOST = "127.0.0.1";
/** The program that runs all services in one process. */
const ALL_IN_ONE = "control-plane";

/** A development control plane takes sample flows, and needs no backups. */
const SETTINGS = { RINGWALL_SAMPLE_FLOWS: "accept", RINGWALL_KEEPER_BACKUP_OVERDUE_MS: "0" };

/** Runs nats-server, the services and the agents as supervised child processes. */
export class Stack implements AsyncDisposable {
  readonly natsUrl: string;
  /** Folder with an admin's keys. */
  readonly adminKeys: string;
  readonly #options: StackOptions;
  #nats: SupervisedProcess | undefined;
  readonly #services: SupervisedProcess[] = [];
  #agents: SupervisedProcess | undefined;

  constructor(options: StackOptions) {
    this.#options = options;
    this.natsUrl = `nats://${HOST}:${options.port}`;
    this.adminKeys = join(options.state.keys, "admin");
  }

  /** Creates the keys and starts nats-server, without waiting for it. Returns its version. */
  async startNats(): Promise<string> {
    const { state, port, prefix, processEnvironment, say } = this.#options;
    const binary = await provideNatsServer(processEnvironment, say);
    await checkPort(HOST, port);
    await initKeys(state.keys, { prefix, url: this.natsUrl, nowMs: Date.now() });
    const configuration = await writeNatsConfiguration(state.root, {
      host: HOST,
      port,
      storeDir: state.nats,
      keys: join(state.keys, "nats"),
    });
    this.#nats = this.#child("nats-server", binary.path, ["-c", configuration]);
    return binary.version;
  }

  /** Throws OperatorError `transport` unless nats-server sends its INFO line. */
  async requireNats(): Promise<void> {
    const { port } = this.#options;
    if (await sendsInfoLine(port)) return;
    const log = this.#logOf("nats-server");
    throw new OperatorError("transport", `nats-server does not answer on port ${port}; see ${log}`);
  }

  /** Starts the services. They need no particular start order. */
  startServices(): void {
    const programs: readonly ProgramName[] = this.#options.separate ? SERVICE_NAMES : [ALL_IN_ONE];
    for (const program of programs) this.#services.push(this.#node(program, []));
  }

  /** Starts one process with an agent for each workload that is not a guest. */
  async startAgents(workloads: readonly EstateWorkload[], traffic?: SampleTraffic): Promise<void> {
    const { state } = this.#options;
    const file = join(state.root, "agents.json");
    const hosts = new Set(workloads.map(({ host }) => host));
    const entries = workloads
      .filter(({ host }) => host === undefined)
      .map((workload) => ({
        ...agentEntry(workload),
        ...(hosts.has(workload.id) && { guests: true }),
        example: true,
        sampleFlows: traffic?.get(workload.id),
      }));
    await writeFile(file, `${JSON.stringify(entries, null, 2)}\n`);
    this.#agents = this.#node("agent", [
      "--estate",
      file,
      "--state-dir",
      state.agents,
      "--backend",
      "file",
    ]);
  }

  /** Stops agents, then services, then NATS. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#agents?.stop();
    await Promise.all(this.#services.map((service) => service.stop()));
    await this.#nats?.stop();
  }

  #node(service: ProgramName, args: readonly string[]): SupervisedProcess {
    const { state, prefix, environment } = this.#options;
    const own = service === ALL_IN_ONE ? state.keys : join(state.keys, service);
    return this.#child(service, process.execPath, [
      ...(service === ALL_IN_ONE ? ALL_IN_ONE_NODE_OPTIONS : []),
      findProgram(service),
      "--keys",
      service === "agent" ? state.agentKeys : own,
      "--prefix",
      prefix,
      ...(service === "agent" ? [] : ["--env", environment]),
      ...args,
    ]);
  }

  #child(name: string, command: string, args: readonly string[]): SupervisedProcess {
    const { root, processEnvironment, say, started, giveUp } = this.#options;
    return new SupervisedProcess({
      name,
      command,
      args,
      cwd: root,
      environment: withCompileCache({ ...SETTINGS, ...processEnvironment }),
      logFile: this.#logOf(name),
      say,
      started,
      giveUp,
    });
  }

  #logOf(name: string): string {
    return join(this.#options.state.logs, `${name}.log`);
  }
}

function agentEntry(workload: EstateWorkload) {
  const { id, addresses, services, annotations, outbounds, attributes } = workload;
  return { workload: id, addresses, services, annotations, outbounds, attributes };
}

/** True once a server on the port sends its INFO line. */
function sendsInfoLine(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection({ host: HOST, port, timeout: 1_000 });
    const end = (answer: boolean) => {
      socket.destroy();
      resolve(answer);
    };
    socket.once("data", (bytes) => end(bytes.toString("latin1").startsWith("INFO ")));
    socket.once("error", () => end(false));
    socket.once("timeout", () => end(false));
  });
}
