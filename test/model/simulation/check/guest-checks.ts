import { fromBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import { bodyDigest, GuestDecoder } from "@ringwall/rendered";
import { AgentState, type GuestPush, StatusPageSchema, type WorkloadStatus } from "@ringwall/wire";
import { type AddressSource, GUESTS, guestPrefix } from "../schedule/guests.ts";
import type { ConfigOracle } from "./config-oracle.ts";
import { GuestHostChecks, type Head } from "./guest-host-checks.ts";
import { hex, short } from "./hex.ts";
import type { OpeningChecks } from "./opening-checks.ts";
import type { RegistryOracle, RegistryState } from "./registry-oracle.ts";
import type { Bodies, RenderOracle } from "./render-oracle.ts";
import type { VersionOracle } from "./version-oracle.ts";
import { Violation } from "./violation.ts";
import type { WideOracle } from "./wide-oracle.ts";

interface GuestCheckDeps {
  readonly config: ConfigOracle;
  readonly registry: RegistryOracle;
  readonly renders: RenderOracle;
  readonly versions: VersionOracle;
  readonly openings: OpeningChecks;
  readonly wide: WideOracle;
}

/** Checks what the control plane stores, sends and shows about guests. */
export class GuestChecks {
  readonly #deps: GuestCheckDeps;
  readonly #hosts = new Map<string, GuestHostChecks>();
  /** Each guest, instance and host that REGISTRY ever had together. */
  readonly #assigned = new Set<string>();
  /** Each guest, instance and body of the renders that the log was checked against. */
  readonly #rendered = new Set<string>();
  /** By host and session. */
  readonly #decoders = new Map<string, GuestDecoder>();

  constructor(deps: GuestCheckDeps) {
    this.#deps = deps;
  }

  /** The checks of the hosts that take guests. */
  get hosts(): ReadonlyMap<string, GuestHostChecks> {
    return this.#hosts;
  }

  /** Starts checking a host that takes guests. */
  watch(host: string, source: AddressSource): void {
    const { openings } = this.#deps;
    this.#hosts.set(host, new GuestHostChecks({ host, source, guests: this, openings }));
  }

  /** Checks, after a write to REGISTRY, that no guest has an address that another host reported. */
  registered(): void {
    for (const guest of GUESTS) {
      const record = this.#deps.registry.current.get(guest);
      if (record === undefined || record.host === "") continue;
      const { host, instance, addresses } = record;
      this.#assigned.add(`${guest} ${instance} ${host}`);
      const foreign = addresses.find((address) => !address.startsWith(guestPrefix(host)));
      if (foreign !== undefined) {
        throw new Violation("I9", `${guest} is on ${host}, and has another host's ${foreign}`);
      }
    }
  }

  /** Notes that the heads for `guests` equal the render of a registry state. */
  rendered(guests: Iterable<string>, state: RegistryState, bodies: Bodies): void {
    for (const guest of guests) {
      this.#rendered.add(`${guest} ${state.instances.get(guest)} ${bodies.get(guest)}`);
    }
  }

  /** Checks a push that a gateway sends to a host. */
  pushed(host: string, session: bigint, push: GuestPush): void {
    const decoder = this.#decoders.getOrInsertComputed(
      `${host} ${session}`,
      () => new GuestDecoder(),
    );
    for (const guest of decoder.decode(push, (digest) => this.#deps.wide.members(digest))) {
      if (guest.policy instanceof Error)
        throw new Violation(
          "I3",
          `${host} gets no policy for ${guest.workload}: ${guest.policy.message}`,
        );
      this.checkHead(host, { ...guest, digest: bodyDigest(guest.policy) });
    }
  }

  /** Checks that a whole policy is for a guest of this host, and was rendered for that instance. */
  checkHead(host: string, head: Head): void {
    const { workload, instance, epoch, version, digest, inputs } = head;
    const words = `${host} gets ${epoch}/${version} ${short(digest)} for ${workload} "${instance}"`;
    if (!this.#assigned.has(`${workload} ${instance} ${host}`)) {
      throw new Violation("I9", `${words}, which never was its guest`);
    }
    if (inputs?.wideSets !== undefined && !this.#isRenderOfInputs(head)) {
      throw new Violation("I14", `${words}, whose rules and wide sets no render has together`);
    }
    const { versions, wide } = this.#deps;
    const bodies = versions.bodiesOf(workload, epoch, version);
    if (!bodies.some((body) => body !== "" && wide.wholeAt(body, inputs) === digest)) {
      throw new Violation("I2", `${words}, which no log ever named`);
    }
    if (!this.#wasRendered(head)) {
      throw new Violation("I2", `${words}, which was rendered for another instance`);
    }
  }

  /** Checks that a page of STATUS calls a guest synced only with a policy that its host had. */
  shown({ payload }: StoredRecord): void {
    if (this.#hosts.size === 0) return;
    for (const row of fromBinary(StatusPageSchema, payload).workloads) {
      if (row.host !== "" && (row.state === AgentState.SYNCED || row.ticket > 0))
        this.#checkSettled(row);
    }
  }

  /** Checks a gateway's answer to `status.list`, which it may have worked out from other gateways' marks. */
  listed(rows: readonly WorkloadStatus[]): void {
    for (const row of rows) {
      const { workload, host, state, headVersion, ackedVersion, ackedDigest, ackedUnixMs } = row;
      if (host === "") continue;
      const isSynced = state === AgentState.SYNCED;
      if (isSynced && ackedVersion < headVersion) {
        const words = `${workload} is synced at version ${ackedVersion}`;
        throw new Violation("I13", `${words}, and its head is ${headVersion}`);
      }
      if (isSynced || (ackedUnixMs > 0n && ackedDigest.length > 0)) this.#checkSettled(row);
    }
  }

  #checkSettled({ workload, host, ackedVersion, ackedDigest }: WorkloadStatus): void {
    const shown = hex(ackedDigest);
    for (const { body, inputs } of this.#hosts.get(host)?.settled(workload, ackedVersion) ?? []) {
      if (shown === body.digest) return;
      // A row has the digest without the wide sets, and a gateway that cannot work out the other gives none.
      if (inputs?.wideSets === undefined) continue;
      if (shown === "" || this.#deps.wide.mayBe(shown, inputs, body.digest)) return;
    }
    const words = `${workload} is shown with version ${ackedVersion}`;
    throw new Violation("I13", `${words}, which ${host} never had in force and on disk`);
  }

  #wasRendered(head: Head): boolean {
    const { workload, instance, digest } = head;
    if (this.#rendered.has(`${workload} ${instance} ${digest}`)) return true;
    return this.#isRenderOfInputs(head, (state) => state.instances.get(workload) === instance);
  }

  #isRenderOfInputs(
    { workload, digest, inputs }: Head,
    fits: (state: RegistryState) => boolean = () => true,
  ): boolean {
    const { config, registry, renders } = this.#deps;
    const tree = inputs && config.tree(hex(inputs.commitId));
    if (inputs === undefined || tree === undefined) return false;
    return registry
      .statesAt(Number(inputs.registryRevision))
      .some((state) => fits(state) && renders.bodies(tree, state).get(workload) === digest);
  }
}
