/** A Debian kernel in qemu, with software emulation. */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { build } from "esbuild";
import { programPlugins } from "../../../../scripts/release/bundles.ts";
import { ROOT } from "../../../support/plane/paths.ts";

/** Each kernel version, with the Debian release that has it. */
export const DEBIAN_KERNELS = [
  ["5.10", "bullseye"],
  ["6.1", "bookworm"],
  ["6.12", "trixie"],
] as const;

const KERNELS = join(ROOT, "node_modules/.cache/ringwall/kernels");

/** The clock counts instructions, so that slow emulation makes no program miss a deadline. */
const INSTRUCTION_CLOCK = ["-icount", "shift=0"];

function runScript(name: string, ...args: readonly string[]): Promise<unknown> {
  return promisify(execFile)("bash", [join(import.meta.dirname, name), ...args]);
}

/** Returns a folder with the nft of a Debian release. The first use downloads it. */
export function fetchNft(release: string): Promise<string> {
  return fetchOnce("fetch-nft.sh", release, join(KERNELS, `nft-${release}`));
}

/** Fetches again when the script changes. */
async function fetchOnce(script: string, release: string, name: string): Promise<string> {
  const version = hash("sha256", await readFile(join(import.meta.dirname, script))).slice(0, 8);
  const folder = `${name}-${version}`;
  if (!existsSync(folder)) await runScript(script, release, folder);
  return folder;
}

async function prepare(release: string, payload?: string) {
  const kernel = await fetchOnce("fetch-kernel.sh", release, join(KERNELS, release));
  const directory = await mkdtemp(join(tmpdir(), "ringwall-qemu-"));
  await runScript(
    "build-initramfs.sh",
    kernel,
    directory,
    ...(payload ? [payload, process.execPath] : []),
  );
  return { kernel, directory };
}

/** Bundles a program for a machine's payload. The native modules that it needs go beside it. */
export async function bundleProgram(source: string, outfile: string): Promise<void> {
  await build({
    entryPoints: [source],
    outfile,
    bundle: true,
    plugins: programPlugins(ROOT, dirname(outfile)),
    platform: "node",
    format: "esm",
    banner: { js: "const require = process.getBuiltinModule;" },
  });
}

/** Returns a shell command that runs an nft script. */
export function nftCommand(script: string): string {
  return `cat >/tmp/nft <<'END_NFT'\n${script}\nEND_NFT\nnft -f /tmp/nft`;
}

export class VirtualMachine implements AsyncDisposable {
  readonly #directory: string;
  readonly #qemu: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string>;
  #errors = "";
  /** Settles when the machine is ready for the next script. */
  #idle: Promise<unknown>;

  private constructor(
    kernel: string,
    directory: string,
    extraArgs: readonly string[],
    netns?: string,
  ) {
    this.#directory = directory;
    const [command = "", ...args] = [
      ...(netns ? ["ip", "netns", "exec", netns] : []),
      "qemu-system-x86_64",
    ];
    this.#qemu = spawn(command, [
      ...args,
      ...["-accel", "tcg", "-m", "1536", "-nodefaults", "-nic", "none", "-display", "none"],
      ...extraArgs,
      ...["-kernel", join(kernel, "vmlinuz"), "-initrd", join(directory, "initramfs")],
      // On a busy host, the kernel's check of its timer can fail. With fixed addresses, qemu
      // translates each program only once.
      ...[
        "-append",
        "console=ttyS0 quiet panic=-1 oops=panic mitigations=off no_timer_check norandmaps",
      ],
      ...["-no-reboot", "-serial", `file:${join(directory, "console")}`, "-serial", "stdio"],
      ...["-serial", `unix:${join(directory, "port")},server=on,wait=off`],
    ]);
    const note = (error: unknown) => {
      this.#errors += String(error);
    };
    this.#qemu.on("error", note).stderr.on("data", note);
    this.#qemu.stdin.on("error", note);
    this.#lines = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]();
    this.#idle = this.#readAnswer();
  }

  /**
   * Boots the kernel of a Debian release, such as `bookworm`. The first use downloads it. With
   * `payload`, the machine also has Node, and that folder as /payload.
   */
  static async boot(release: string, payload?: string): Promise<VirtualMachine> {
    const { kernel, directory } = await prepare(release, payload);
    return new VirtualMachine(kernel, directory, payload ? INSTRUCTION_CLOCK : []);
  }

  /** Like `boot`, with a network device on an existing tap device. Its driver is `virtio_net`. */
  static async bootOnTap(
    release: string,
    { netns, tap, mac }: Readonly<Record<"netns" | "tap" | "mac", string>>,
  ): Promise<VirtualMachine> {
    const { kernel, directory } = await prepare(release);
    const nic = [
      ...["-netdev", `tap,id=lan,ifname=${tap},script=no,downscript=no`],
      ...["-device", `virtio-net-pci,netdev=lan,mac=${mac},romfile=`],
    ];
    return new VirtualMachine(kernel, directory, nic, netns);
  }

  /** Runs shell commands as root, and returns their output. Rejects at the first that fails. */
  sh(...lines: readonly string[]): Promise<string> {
    const script = `${lines.join("\n")}\n`;
    const answer = this.#idle.then(() => {
      this.#qemu.stdin.write(`${Buffer.byteLength(script)}\n${script}`);
      return this.#readAnswer();
    });
    this.#idle = answer.catch(() => undefined);
    return answer;
  }

  /** Connects to the running machine's /dev/ttyS2. */
  openPort(): Socket {
    return connect(join(this.#directory, "port"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#qemu.kill("SIGKILL");
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #readAnswer(): Promise<string> {
    let output = "";
    for (let line = await this.#lines.next(); !line.done; line = await this.#lines.next()) {
      const [text, code] = line.value.split("@@exit ");
      output += text;
      if (code === "0") return output;
      if (code !== undefined) throw new Error(`the script exited with ${code}: ${output}`);
      output += "\n";
    }
    const log = await readFile(join(this.#directory, "console"), "utf8").catch(() => "");
    throw new Error(`the virtual machine stopped: ${this.#errors}\n${log}`);
  }
}
