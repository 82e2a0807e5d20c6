import { join } from "node:path";
import { eventually } from "@ringwall/testkit";
import {
  DockerComposeEnvironment,
  type ExecResult,
  getContainerRuntimeClient,
  type StartedDockerComposeEnvironment,
  type StartedTestContainer,
  Wait,
} from "testcontainers";

/** One Compose project of the repository's docker-compose.yml. */
export interface PlaneOptions {
  readonly root: string;
  readonly project: string;
  /** The variables of the Compose file. */
  readonly variables: Readonly<Record<string, string>>;
}

/** What Docker knows about one container. */
export interface ContainerState {
  readonly id: string;
  readonly name: string;
  /** Why the container is neither healthy nor finished, or "". */
  readonly problem: string;
  /** The host addresses of its published ports. */
  readonly publishedOn: readonly string[];
}

const FILE = "docker-compose.yml";
const UP_MS = 240_000;
const STOP_MS = 3_000;

/** The control plane and its example hosts in containers. */
export class ContainerPlane {
  readonly #options: PlaneOptions;
  #started: StartedDockerComposeEnvironment | undefined;

  constructor(options: PlaneOptions) {
    this.#options = options;
  }

  /** Runs `up` with deploy/docker-compose.yml and waits until everything is healthy. */
  async up(): Promise<void> {
    const { root, project, variables } = this.#options;
    this.#started = await new DockerComposeEnvironment(join(root, "deploy"), FILE)
      .withProjectName(project)
      .withEnvironment(variables)
      // `down` removes everything, so Testcontainers need not pull its cleanup container.
      .withAutoCleanup(false)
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
  async exec(service: string, command: readonly string[]): Promise<ExecResult> {
    const { container } = await getContainerRuntimeClient();
    return container.exec(container.getById(`${this.#options.project}-${service}-1`), [...command]);
  }

  /** Kills a container with SIGKILL. */
  async kill({ service, instance }: Instance): Promise<void> {
    const { container } = await getContainerRuntimeClient();
    await container.getById(this.container(service, instance).getId()).kill();
  }

  /** Starts a container again and waits until it is healthy. */
  async restart({ service, instance }: Instance): Promise<void> {
    await this.container(service, instance).restart();
  }

  get #filters(): { label: string[] } {
    return { label: [`com.docker.compose.project=${this.#options.project}`] };
  }

  /** Returns the state of every container, sorted by name. */
  async states(): Promise<ContainerState[]> {
    const { dockerode } = (await getContainerRuntimeClient()).container;
    const listed = await dockerode.listContainers({ all: true, filters: this.#filters });
    const states = listed.map(async ({ Id: id, Status: status, Ports: ports }) => {
      const { Name, State, RestartCount } = await dockerode.getContainer(id).inspect();
      const isHealthy =
        State.Status === "running" && (State.Health?.Status ?? "healthy") === "healthy";
      const isFinished = State.Status === "exited" && State.ExitCode === 0;
      const lastCheck = State.Health?.Log?.at(-1)?.Output.trim() ?? "none";
      return {
        id,
        name: Name.slice(1),
        problem:
          isHealthy || isFinished
            ? ""
            : `${status}; ${RestartCount} restarts; last health check: ${lastCheck}`,
        publishedOn: (ports ?? []).flatMap(({ IP }) => IP || []),
      };
    });
    return (await Promise.all(states)).sort((a, b) => a.name.localeCompare(b.name));
  }

  /** Waits until every container is healthy or has finished. */
  async healthy(): Promise<void> {
    const { dockerode } = (await getContainerRuntimeClient()).container;
    const filters = { ...this.#filters, health: ["starting"] };
    const starting = async () =>
      (await dockerode.listContainers({ filters })).flatMap(({ Names }) => Names);
    await eventually("the first health checks", starting, (names) => names.length === 0, UP_MS);
    const failing = (await this.states()).filter(({ problem }) => problem !== "");
    if (failing.length > 0)
      throw new Error(`not healthy: ${failing.map(({ name }) => name).join(", ")}`);
  }

  /** Removes containers, networks and volumes, including those of an interrupted run. */
  async down(): Promise<void> {
    const { root, project } = this.#options;
    const { compose, container } = await getContainerRuntimeClient();
    // Compose would stop the services gracefully, one level of dependencies after the other.
    const listed = await container.dockerode.listContainers({ all: true, filters: this.#filters });
    // Compose removes any container that this misses, and reports the error if it cannot.
    await Promise.allSettled(
      listed.map(({ Id: id }) => container.getById(id).remove({ force: true, v: true })),
    );
    await compose.down(
      {
        filePath: join(root, "deploy"),
        files: FILE,
        projectName: project,
        composeOptions: ["--profile", "*"],
      },
      { removeVolumes: true, timeout: STOP_MS },
    );
  }

  /** Lists the project's remaining containers, networks and volumes. */
  async leftovers(): Promise<readonly string[]> {
    const { dockerode } = (await getContainerRuntimeClient()).container;
    const filters = this.#filters;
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
