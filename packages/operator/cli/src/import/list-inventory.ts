import { execFile } from "node:child_process";
import { mkdtempDisposable, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { type FindingLine, OperatorError, systemCode } from "@ringwall/basics";
import { errorAt, warningAt } from "@ringwall/host-import";
import { describeOddCharacter, findStraySpace } from "@ringwall/text-formats";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { interruptedError } from "../connection/interruption.ts";
import { decodeInput, toReadError } from "../input/read-input.ts";
import type { CommandContext } from "../session.ts";
import { INVENTORY_LIMIT_BYTES, readInventory } from "./read-inventory.ts";

/** The output of `ansible-inventory --list`, and its warnings. */
interface Listing {
  readonly text: string;
  readonly findings: readonly FindingLine[];
}

const SETTINGS = {
  // By default, Ansible only warns about a source that it cannot parse, and exits with 0.
  ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED: "true",
  ANSIBLE_INVENTORY_UNPARSED_FAILED: "true",
  // Otherwise, hosts would lack the variables of their groups.
  ANSIBLE_INVENTORY_EXPORT: "false",
  ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS: "ignore",
  ANSIBLE_VERBOSITY: "0",
  ANSIBLE_FORCE_COLOR: "false",
  // Ansible refuses to start in a locale without UTF-8.
  LC_ALL: process.platform === "darwin" ? "en_US.UTF-8" : "C.UTF-8",
};

/** In an INI file, such a space makes the next variable part of the value before it. */
const SPACE_BEFORE_VARIABLE = /^[^#;\n]*?(?![ \t])([\p{Z}\u200b])[ \t]*\w+=/mu;

/** Returns the listing of an inventory, or the file's own text if it already is one. `-` is stdin. */
export async function listInventory(
  context: CommandContext,
  path: string,
  file: string,
): Promise<Listing> {
  const status =
    path === "-"
      ? undefined
      : await stat(path).catch((error) => Promise.reject(toReadError(path, error)));
  if (status?.isDirectory()) return runAnsible(context, file, resolve(path), resolve(path));
  const bytes = await readInventory(context, path);
  const text = decodeInput(file, bytes);
  if (/^\s*\{/.test(text) && /"_meta"\s*:/.test(text)) return { text, findings: [] };
  refuseSpecialSpaces(file, text);
  if (status?.isFile() && Buffer.from(text).equals(bytes) && !/\.(?:YA?ML|JSON)$/.test(path))
    return runAnsible(context, file, resolve(path), dirname(resolve(path)));
  // Ansible reads no pipe, no byte order mark, and no extension in upper case.
  await using folder = await mkdtempDisposable(join(tmpdir(), "ringwall-inventory-"));
  const copy = join(folder.path, basename(file).toLowerCase());
  await writeFile(copy, text);
  return await runAnsible(context, file, copy, dirname(status?.isFile() ? resolve(path) : copy));
}

function refuseSpecialSpaces(file: string, text: string): void {
  const found = SPACE_BEFORE_VARIABLE.exec(text);
  const stray =
    findStraySpace(text) ??
    (found && {
      line: text.slice(0, found.index).split("\n").length,
      message: `replace ${describeOddCharacter(found[1] ?? "")} with a plain space`,
    });
  if (stray) throw new OperatorError("invalid", `${file}:${stray.line}: ${stray.message}`);
}

/** `folder` holds `group_vars` and `host_vars`. Without it, Ansible also reads those of the working directory. */
async function runAnsible(
  { environment, interrupted }: CommandContext,
  file: string,
  source: string,
  folder: string,
): Promise<Listing> {
  const running = promisify(execFile)(
    "ansible-inventory",
    ["--list", "-i", source, "--playbook-dir", folder],
    {
      env: { ...environment, ...SETTINGS },
      maxBuffer: INVENTORY_LIMIT_BYTES,
      signal: interrupted,
    },
  );
  running.child.stdin?.end();
  const { stdout, stderr } = await running.catch((error: Error & { stderr?: string }) => {
    if (interrupted.aborted) throw interruptedError();
    if (systemCode(error) === "ENOENT") {
      throw new OperatorError(
        "usage",
        "import ansible needs the program ansible-inventory, which is not on the PATH",
        {
          hint: "install ansible-core, or import the output of `ansible-inventory --list` from another machine",
        },
      );
    }
    throw unreadableError(file, unwrap(error.stderr || error.message).replaceAll(source, file));
  });
  const warnings = stderr.replaceAll(source, file).matchAll(/^\[WARNING\]: (.*(?:\n(?!\[).+)*)/gm);
  const findings = [...warnings].map(([, text = ""]) =>
    // Ansible skips a misplaced key with all its hosts.
    (text.startsWith("Skipping") ? errorAt : warningAt)(
      { file, line: 0 },
      "ansible",
      "",
      unwrap(text),
    ),
  );
  return { text: stdout, findings };
}

/** Ansible wraps its messages, also at the hyphens of a path. */
function unwrap(message: string): string {
  return message.replace(/(?<=\w-)\n/g, "").replace(/\s+/g, " ");
}

/** Ansible quotes the faulty line, which may hold a password. So only its place and cause are shown. */
function unreadableError(file: string, said: string): OperatorError {
  const yaml =
    /loading YAML\. (?<cause>[^']+) The error appears to be in '(?<path>[^']+)': line (?<line>\d+)/.exec(
      said,
    );
  const ini =
    /ini plugin: (?:(?<path>[^:]+):(?<line>\d+): )?(?<cause>.+?)(?= '|, got|: | ERROR|$)/.exec(
      said,
    );
  const isYaml =
    /\.(?:ya?ml|json)$/i.test(file) || ini === null || /ending in ':'|'---'/.test(said);
  const other = /ERROR[!\]:]+ (?<cause>[^:'"]+)/.exec(said);
  const { path = file, line, cause = "it failed" } = ((isYaml ? yaml : ini) ?? other)?.groups ?? {};
  const tab = said.includes("a tab character")
    ? "; YAML allows no tab (U+0009) in an indentation"
    : "";
  const hint = /vault|decrypt/i.test(cause)
    ? "name the file with the vault's password in ANSIBLE_VAULT_PASSWORD_FILE"
    : `for the whole message, run: ansible-inventory --list -i ${quoteShellWord(file)}`;
  return new OperatorError(
    "invalid",
    `${path}${line ? `:${line}` : ""}: Ansible cannot read this: ${cause.trim()}${tab}`,
    { hint },
  );
}
