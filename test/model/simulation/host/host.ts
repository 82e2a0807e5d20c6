import { fromBinary } from "@bufbuild/protobuf";
import { type BodyDigest, type Down, DownSchema } from "@ringwall/wire";
import { Disk } from "./disk.ts";
import type { GuestMachine } from "./guest-machine.ts";
import { Kernel } from "./kernel.ts";
import { directoryOf } from "./paths.ts";

/** Lets a simulated host schedule work in its agent's process. */
export interface HostProcess {
  /** Runs `work` in a later step of the process. Never resolves if the process ends first. */
  wait<T>(work: () => T | Promise<T>, delayMs?: number): Promise<T>;
  /**
   * Signals that a promise the process awaits has resolved, so it must resume before time advances.
   */
  goesOn(): void;
  /** The host's wall clock. */
  wallMs(): number;
}

/** Observer of changes on a host. */
export interface HostWatcher {
  /** Called when a ruleset is loaded. `wasBare` is true if the kernel had none before. */
  loaded(host: Host, wasBare: boolean): void;
  /** Called when a policy is written to disk. */
  stored(host: Host): void;
  rebooted(host: Host): void;
}

const BOOT_FILE = "boot.nft";

/** Length of the header that precedes the protobuf message in a state file. */
const FRAME_BYTES = 44;

function decodePolicy(file: Uint8Array): Down {
  return fromBinary(DownSchema, file.subarray(FRAME_BYTES));
}

/** A simulated machine. Its disk survives reboots, and its kernel survives agent restarts. */
export class Host {
  readonly workload: string;
  readonly directory: string;
  readonly disk = new Disk();
  /** Files that are lost on reboot, like a tmpfs. */
  readonly memory = new Disk();
  readonly kernel: Kernel;
  /** Undefined if the host takes no guests. */
  readonly guests: GuestMachine | undefined;
  readonly #watcher: HostWatcher;
  readonly #images: ReadonlyMap<string, Uint8Array>[] = [];
  #process: HostProcess | undefined;
  #stored: { readonly bytes: Uint8Array; readonly down: Down } | undefined;
  /** Extra latency of each kernel or disk call, in milliseconds. */
  callMs = 0;
  /** What the agent has stored of the time, and when. `isExact` ends with a reboot. */
  time: { readonly unixMs: number; readonly atMs: number; readonly isExact: boolean } | undefined;
  /** Digests that the host's agent remembers refusing. */
  refused: readonly BodyDigest[] = [];

  constructor(workload: string, watcher: HostWatcher, guests?: GuestMachine) {
    this.guests = guests;
    this.workload = workload;
    this.directory = directoryOf(workload);
    this.#watcher = watcher;
    this.kernel = new Kernel((wasBare) => watcher.loaded(this, wasBare));
  }

  /** Directory of the files in `memory`. */
  get spare(): string {
    return `${this.directory}/run`;
  }

  /** Simulates a reboot: clears the kernel's ruleset and the files in `memory`. */
  restarted(): void {
    this.kernel.clear();
    this.time &&= { ...this.time, isExact: false };
    if (this.guests !== undefined) this.guests.table = undefined;
    this.#watcher.rebooted(this);
    this.memory.restore(new Map());
  }

  /** The current or most recent agent process. */
  get process(): HostProcess {
    if (this.#process === undefined) throw new RangeError(`nothing runs on ${this.workload}`);
    return this.#process;
  }

  set process(process: HostProcess) {
    this.#process = process;
  }

  /** The last good policy on disk. */
  get stored(): Down | undefined {
    const bytes = this.disk.peek(`${this.directory}/policy`);
    if (bytes !== this.#stored?.bytes) {
      this.#stored = bytes === undefined ? undefined : { bytes, down: decodePolicy(bytes) };
    }
    return this.#stored?.down;
  }

  /**
   * Loads the saved ruleset at boot, before the agent starts. Only half of the hosts are set up for
   * this. Returns false if loading failed and must be retried.
   */
  loadRules(): boolean {
    const script = this.disk.peek(`${this.directory}/${BOOT_FILE}`);
    const isSetUp = this.workload.endsWith("1");
    if (!isSetUp || script === undefined || this.kernel.table !== undefined) return true;
    return this.kernel.run(new TextDecoder().decode(script), false).ok;
  }

  /**
   * Called after a file is replaced. For the policy file, takes a disk image and notifies the
   * watcher.
   */
  wrote(path: string): void {
    if (path === `${this.directory}/policy`) {
      this.#images.push(this.disk.image());
      this.#watcher.stored(this);
    }
  }

  /** Reboots the host from a randomly chosen earlier disk image. */
  oldImage(chance: () => number): void {
    this.restarted();
    this.time = undefined;
    this.disk.restore(this.#images[Math.floor(chance() * this.#images.length)] ?? new Map());
  }
}
