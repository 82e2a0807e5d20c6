import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  type ContainerRuntimeClient,
  DockerComposeEnvironment,
  type ExecResult,
  type StartedDockerComposeEnvironment,
  type StartedTestContainer,
  Wait,
} from "testcontainers";

/** One Compose project of the repository's docker-compose.yml. */
export interface PlaneOptions {
  readonly root: string;
  readonly project: string;
  readonly image: string;
  /** Port of NATS on this host. */
  readonly natsPort: number;
  /** First three octets of the agents' IPv4 network. */
  readonly fleet: string;
}

const FILE = "docker-compose.yml";
const UP_MS = 240_000;
const STOP_MS = 3_000;

/** The control plane and its example hosts in containers. */
export class ContainerPlane {
  readonly #client: ContainerRuntimeClient;
  readonly #options: PlaneOptions;
  #started: StartedDockerComposeEnvironment | undefined;

  constructor(client: ContainerRuntimeClient, options: PlaneOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Builds the image, starts everything and waits until it is healthy. */
  async up(): Promise<void> {
    const { root, project, image, natsPort, fleet } = this.#options;
    this.#started = await new DockerComposeEnvironment(join(root, "deploy"), FILE)
      .withProjectName(project)
      .withEnvironment({
        RINGWALL_IMAGE: image,
        RINGWALL_NATS_PORT: String(natsPort),
        RINGWALL_FLEET: fleet,
      })
      // `down` removes everything, so Testcontainers need not pull its cleanup container.
      .withAutoCleanup(false)
      .withBuild()
      .withDefaultWaitStrategy(Wait.forHealthCheck())
      .withWaitStrategy("nats-1", Wait.forLogMessage("Server is ready"))
      .withStartupTimeout(UP_MS)
      .up();
  }

  /** A container of a service, the first by default. */
  container(service: string, instance = 1): StartedTestContainer {
    if (this.#started === undefined) throw new Error("the containers were not started");
    return this.#started.getContainer(`${service}-${instance}`);
  }

  /** Runs a command in a service's container and waits for it to finish. */
  exec(service: string, command: readonly string[]): Promise<ExecResult> {
    return this.container(service).exec([...command]);
  }

  /** Kills a container with SIGKILL. */
  async kill({ service, instance }: Instance): Promise<void> {
    await this.#client.container.getById(this.container(service, instance).getId()).kill();
  }

  /** Starts a container again and waits until it is healthy. */
  async restart({ service, instance }: Instance): Promise<void> {
    await this.container(service, instance).restart();
  }

  /** Copies a file or folder out of a service's container, as the documentation says. */
  async copyOut(from: string, to: string): Promise<void> {
    await this.#compose("cp", from, to);
  }

  /** Returns the last 15 log lines of every container. */
  logs(): Promise<string> {
    return this.#compose("logs", "--no-color", "--tail", "15");
  }

  /** Runs `docker compose` directly, for operations that Testcontainers lacks. */
  async #compose(...args: readonly string[]): Promise<string> {
    const { root, project } = this.#options;
    const compose = ["compose", "-f", join(root, "deploy", FILE), "-p", project];
    const { stdout } = await promisify(execFile)("docker", [...compose, ...args]);
    return stdout;
  }

  /** Removes containers, networks and volumes, including those of an interrupted run. */
  async down(): Promise<void> {
    const { root, project } = this.#options;
    await this.#client.compose.down(
      { filePath: join(root, "deploy"), files: FILE, projectName: project },
      { removeVolumes: true, timeout: STOP_MS },
    );
  }

  /** Lists the project's remaining containers, networks and volumes. */
  async leftovers(): Promise<readonly string[]> {
    const { dockerode } = this.#client.container;
    const filters = { label: [`com.docker.compose.project=${this.#options.project}`] };
    const containers = await dockerode.listContainers({ all: true, filters });
    const networks = await dockerode.listNetworks({ filters });
    const { Volumes: volumes } = await dockerode.listVolumes({ filters });
    return [
      ...containers.flatMap(({ Names }) => Names),
      ...networks.map(({ Name }) => Name),
      ...volumes.map(({ Name }) => Name),
    ];
  }
}

/** One container of a service, counted from 1. */
export interface Instance {
  readonly service: string;
  readonly instance: number;
}
