/**
 * Imports 1,000 and 10,000 hosts with the CLI, each size into a new control plane. Prints the CPU
 * time and peak memory of each command, and the CPU time that the services spend meanwhile.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { SERVICE_NAMES } from "@ringwall/keys";
import { ControlPlane } from "../support/plane/control-plane.ts";
import { cpuMs } from "../support/process-figures.ts";

const SIZES = [1_000, 10_000];

/** Makes a Node process report its resource usage on stderr when it exits. */
const REPORT_USAGE = `process.on("exit", () => {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  process.stderr.write("usage " + (userCPUTime + systemCPUTime) + " " + maxRSS + "\\n");
});`;

function inventoryFiles(size: number): Record<string, string> {
  const hosts = Array.from({ length: size }, (_unused, index) => ({
    name: `host-${index}`,
    ip: `10.1.${index >> 8}.${index & 255}`,
    role: `role-${index % 50}`,
  }));
  const lines = (head: string, format: (host: (typeof hosts)[number]) => string) =>
    `${head}\n${hosts.map(format).join("\n")}\n`;
  return {
    "hosts.csv": lines(
      "hostname,ip,role,env",
      ({ name, ip, role }) => `${name},${ip},${role},prod`,
    ),
    "hosts.ini": lines("[prod]", ({ name, ip, role }) => `${name} ansible_host=${ip} role=${role}`),
    "hosts.yml": lines(
      "prod:\n  hosts:",
      ({ name, ip, role }) => `    ${name}: { ansible_host: ${ip}, role: ${role} }`,
    ),
  };
}

function printRow(cells: readonly string[]): void {
  const [first = "", ...rest] = cells;
  process.stdout.write(`${first.padEnd(26)}${rest.map((cell) => cell.padStart(10)).join("")}\n`);
}

export async function bench(): Promise<void> {
  printRow(["command", "hosts", "wall s", "CPU s", "peak MiB", "svc CPU s"]);
  const environment = {
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(REPORT_USAGE)}`,
  };
  for (const size of SIZES) {
    await using plane = await ControlPlane.start({ separate: true, environment });
    const path = (name: string) => join(plane.directory, name);
    for (const [name, text] of Object.entries(inventoryFiles(size)))
      await writeFile(path(name), text);
    const servicesMs = () =>
      SERVICE_NAMES.reduce((sum, name) => sum + cpuMs(plane.process(name).pid ?? 0), 0);
    const measure = async (title: string, ...args: string[]) => {
      const [started, before] = [performance.now(), servicesMs()];
      const { code, stdout, stderr } = await plane.spawn(args);
      if (code !== 0) throw new Error(`${title} exited with ${code}: ${stderr}`);
      const [, microseconds, kibibytes] = /^usage (\d+) (\d+)$/m.exec(stderr) ?? [];
      printRow([
        title,
        String(size),
        ((performance.now() - started) / 1e3).toFixed(1),
        (Number(microseconds) / 1e6).toFixed(2),
        (Number(kibibytes) / 1024).toFixed(0),
        ((servicesMs() - before) / 1e3).toFixed(1),
      ]);
      return stdout;
    };
    await measure("version (baseline)", "version");
    await measure("import ansible, INI", "import", "ansible", path("hosts.ini"), "--vars", "role");
    await measure("import ansible, YAML", "import", "ansible", path("hosts.yml"), "--vars", "role");
    await writeFile(
      path("out.yaml"),
      await measure("import csv", "import", "csv", path("hosts.csv")),
    );
    await measure("apply -f of the output", "apply", "-f", path("out.yaml"));
    await measure("import csv --apply", "import", "csv", path("hosts.csv"), "--apply");
    await measure("import csv --apply, again", "import", "csv", path("hosts.csv"), "--apply");
  }
}
