import { inNetns, type LabHost, runTool } from "@ringwall/devenv";

/** A machine's network namespace, and the commands that run in it. */
export class Namespace {
  readonly host: LabHost;

  constructor(host: LabHost) {
    this.host = host;
  }

  get name(): string {
    return this.host.name;
  }

  /** Returns the machine's first address of a family, without prefix length. */
  address(family: 4 | 6 = 4): string {
    const found = this.host.addresses.find((each) => each.includes(":") === (family === 6));
    return found?.split("/")[0] ?? "";
  }

  /** Returns the machine's first address of a family as a /32 or /128 prefix. */
  cidr(family: 4 | 6 = 4): string {
    return `${this.address(family)}/${family === 6 ? 128 : 32}`;
  }

  /** Runs a program, and returns its stdout. Rejects if it fails. */
  run(...command: readonly string[]): Promise<string> {
    return runTool("ip", inNetns(this.host.netns, command).slice(1));
  }

  /** Runs a shell script, and stops at the first command that fails. */
  sh(script: string): Promise<string> {
    return runTool("ip", this.shellCommand(script).slice(1));
  }

  /** Returns the command line that `sh` runs. */
  shellCommand(script: string): string[] {
    return inNetns(this.host.netns, ["sh", "-ec", script]);
  }

  nft(...args: readonly string[]): Promise<string> {
    return this.run("nft", ...args);
  }

  /** Flushes conntrack, so that a new flow from a reused port is not treated as established. */
  async forgetFlows(): Promise<void> {
    await this.run("conntrack", "-F");
  }
}
