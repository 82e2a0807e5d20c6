// Finds or downloads nats-server. Plain JavaScript, because it runs before any dependency is
// installed. Distributions ship older servers, and some machines can reach only their distribution's
// archive, so the newest Debian suite is the second source.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { isAtLeast, onPath, provide, release, run, versionOf } from "./program.mjs";

/** Oldest server that has everything the streams need (asynchronous persist mode, per-key TTL). */
const OLDEST = [2, 12];
const WANTED = `nats-server ${OLDEST.join(".")} or newer`;

/**
 * The pinned release. To change it, replace the checksums below with those in the release's
 * SHA256SUMS, and run `npm run generate versions`.
 */
export const NATS_SERVER_VERSION = "2.15.1";
const ARCHIVE = `nats-server-v${NATS_SERVER_VERSION}-linux-${process.arch === "x64" ? "amd64" : process.arch}.tar.gz`;
const fromMakers = release({
  version: NATS_SERVER_VERSION,
  url: `https://github.com/nats-io/nats-server/releases/download/v${NATS_SERVER_VERSION}/${ARCHIVE}`,
  sha256: {
    x64: "bf5edc7b1ce98e885c368cb43a886eb148dc5d0551d99f3cf6141fb5e1954c70",
    arm64: "e2fbab4cad7d3c76e3052eb959570393c9d73ba756b70bf8e9eea61e9ae6d49c",
  },
  program: "nats-server",
});

/**
 * Returns the path and version of a nats-server >= 2.12: `$RINGWALL_NATS_SERVER`, one on PATH, or the one
 * in `directory`. If there is none, downloads the pinned release (checksum) or the newest Debian suite's
 * package (signature checked by apt) into `directory`. Throws an Error that says what was tried and what
 * to do by hand.
 */
export async function provideNatsServerIn(directory, environment, say) {
  const { RINGWALL_NATS_SERVER: named, PATH } = environment;
  const path = named
    ? checkNamed(named, PATH)
    : await provide(
        {
          wanted: WANTED,
          suits,
          places: onPath("nats-server", PATH),
          target: join(directory, "nats-server"),
          sources: [fromMakers, fromDebian],
          byHand:
            "Install a release from https://nats.io/download, then put it on PATH or\n" +
            "name it in RINGWALL_NATS_SERVER, and start again.",
        },
        say,
      );
  return { path, version: versionOf(path).join(".") };
}

/**
 * Returns the nats-server for a release: `$RINGWALL_NATS_SERVER`, or else the pinned version, which is
 * downloaded if necessary. If that fails, reports why through `say` and accepts any supported version.
 */
export async function providePinnedNatsServerIn(directory, environment, say) {
  if (environment.RINGWALL_NATS_SERVER) return provideNatsServerIn(directory, environment, say);
  try {
    const path = await provide(
      {
        wanted: `nats-server ${NATS_SERVER_VERSION}`,
        suits: (version) => version.join(".") === NATS_SERVER_VERSION,
        places: onPath("nats-server", environment.PATH),
        target: join(directory, "nats-server"),
        sources: [fromMakers, fromDebian],
        byHand: "Looking for another version. To choose one, set RINGWALL_NATS_SERVER.",
      },
      say,
    );
    return { path, version: NATS_SERVER_VERSION };
  } catch (error) {
    say(error.message);
    return provideNatsServerIn(directory, environment, say);
  }
}

function suits(version) {
  return isAtLeast(version, OLDEST);
}

function checkNamed(named, searchPath) {
  const [path] = named.includes("/") ? [resolve(named)] : onPath(named, searchPath);
  const version = path === undefined ? undefined : versionOf(path);
  if (version && suits(version)) return path;
  const problem = version ? `is ${version.join(".")}` : "does not run";
  throw new Error(`RINGWALL_NATS_SERVER names ${named}, which ${problem}; it must be ${WANTED}`);
}

function fromDebian(scratch, say) {
  if (!existsSync("/etc/debian_version")) throw new Error("this is not Debian");
  const { uri, signedBy } = machineArchive();
  const list = join(scratch, "suite.list");
  for (const folder of ["lists/partial", "cache/archives/partial"]) {
    mkdirSync(join(scratch, folder), { recursive: true });
  }
  writeFileSync(
    list,
    `deb [${signedBy ? `signed-by=${signedBy}` : ""}] ${uri} sid main\n`.replace("[] ", ""),
  );
  const options = [
    "-o",
    `Dir::Etc::SourceList=${list}`,
    "-o",
    "Dir::Etc::SourceParts=-",
    "-o",
    `Dir::State::Lists=${join(scratch, "lists")}`,
    "-o",
    `Dir::Cache=${join(scratch, "cache")}`,
    "-o",
    "APT::Sandbox::User=",
    "-o",
    "APT::Get::List-Cleanup=0",
    "-o",
    "Acquire::Languages=none",
  ];
  run("apt-get", [...options, "update", "-qq"], scratch);
  run("apt-get", [...options, "download", "-qq", "nats-server"], scratch);
  const packageFile = readdirSync(scratch).find((name) => name.endsWith(".deb"));
  if (packageFile === undefined) throw new Error("apt-get download left no package");
  execFileSync("dpkg", ["-x", join(scratch, packageFile), join(scratch, "unpacked")]);
  const binary = join(scratch, "unpacked", "usr", "sbin", "nats-server");
  const version = versionOf(binary)?.join(".");
  if (version !== undefined && version !== NATS_SERVER_VERSION) {
    say(`Debian has nats-server ${version}, not the pinned ${NATS_SERVER_VERSION}`);
  }
  return binary;
}
fromDebian.label = "Debian's newest suite";

// Returns the Debian archive that this machine already uses, and the key that it already trusts.
function machineArchive() {
  const folder = "/etc/apt/sources.list.d";
  const files = existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : [];
  for (const file of [...files, "/etc/apt/sources.list"].filter(existsSync)) {
    const text = readFileSync(file, "utf8");
    const uri =
      /^URIs:\s*(\S+)/m.exec(text)?.[1] ?? /^deb\s+(?:\[[^\]]*\]\s+)?(\S+)/m.exec(text)?.[1];
    if (uri === undefined || !/debian\/?$/.test(uri)) continue;
    const signedBy =
      /^Signed-By:\s*(\/\S+)/m.exec(text)?.[1] ?? /signed-by=([^\]\s]+)/.exec(text)?.[1];
    return { uri, signedBy };
  }
  throw new Error("no Debian archive in the machine's apt configuration");
}
