/** A Debian kernel in qemu, with software emulation and no network device. */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

const KERNELS = join(import.meta.dirname, "../../../../node_modules/.cache/ringwall/kernels");

function runScript(name: string, ...args: readonly string[]): Promise<unknown> {
  return promisify(execFile)("bash", [join(import.meta.dirname, name), ...args]);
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

  private constructor(kernel: string, directory: string) {
    this.#directory = directory;
    this.#qemu = spawn("qemu-system-x86_64", [
      ...["-accel", "tcg", "-m", "512", "-nodefaults", "-nic", "none", "-display", "none"],
      ...["-kernel", join(kernel, "vmlinuz"), "-initrd", join(directory, "initramfs")],
      // On a busy host, the kernel's check of its timer can fail.
      ...["-append", "console=ttyS0 quiet panic=-1 oops=panic mitigations=off no_timer_check"],
      ...["-no-reboot", "-serial", `file:${join(directory, "console")}`, "-serial", "stdio"],
    ]);
    const note = (error: unknown) => {
      this.#errors += String(error);
    };
    this.#qemu.on("error", note).stderr.on("data", note);
    this.#qemu.stdin.on("error", note);
    this.#lines = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]();
    this.#idle = this.#readAnswer();
  }

  /** Boots the kernel of a Debian release, such as `bookworm`. The first use downloads it. */
  static async boot(release: string): Promise<VirtualMachine> {
    const kernel = join(KERNELS, release);
    if (!existsSync(kernel)) await runScript("fetch-kernel.sh", release, kernel);
    const directory = await mkdtemp(join(tmpdir(), "ringwall-qemu-"));
    await runScript("build-initramfs.sh", kernel, directory);
    return new VirtualMachine(kernel, directory);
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
