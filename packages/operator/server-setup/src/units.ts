import { ALL_IN_ONE_NODE_OPTIONS } from "@ringwall/installation";
import { BACKUP_FOLDER, SERVICE_NAMES } from "@ringwall/keys";
import { WATCHDOG_FILE } from "./nats-watchdog.ts";
import type { ServiceProgram } from "./service-access.ts";

const NATS = "ringwall-nats";
const CONTROL_PLANE = "ringwall-control-plane";
const CONSOLE = "ringwall-console";
const BACKUP = "ringwall-backup";

/** The NATS store of a server that systemd runs. */
export const SYSTEM_STORE = `/var/lib/${NATS}`;
/** The daily backups of a server that systemd runs. */
export const SYSTEM_BACKUPS = `/var/lib/${BACKUP}`;
/** The daily backups of any other server, in its folder. */
export const PLAIN_BACKUPS = "backups";
export const BACKUP_KEYS = `keys/${BACKUP_FOLDER}`;
/** Name of the unit file that every server with systemd has. */
export const NATS_UNIT_FILE = `${NATS}.service`;
/** Name of the file with the control plane's variables. */
export const ENVIRONMENT_FILE = "control-plane.env";
/** The shared console's variables, its keys, and its client secret and certificate. */
export const CONSOLE_ENVIRONMENT_FILE = "console.env";
export const CONSOLE_KEYS = "keys/console";
export const CONSOLE_FOLDER = "console";

/** The absolute paths that the units refer to. */
export interface UnitPaths {
  /** The server's folder, with nats.conf and the keys. */
  readonly directory: string;
  readonly natsServer: string;
  readonly controlPlane: ServiceProgram;
  readonly cli: ServiceProgram;
  /** Undefined if the server runs no console. */
  readonly console?: ServiceProgram | undefined;
}

const SANDBOX = `DynamicUser=yes
CapabilityBoundingSet=
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=tmpfs
PrivateTmp=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
UMask=0077`;

/** Returns the systemd units of one server, by file name. */
export function formatUnits(paths: UnitPaths): Record<string, string> {
  return {
    [NATS_UNIT_FILE]: natsUnit(paths),
    [`${CONTROL_PLANE}.service`]: controlPlaneUnit(paths),
    [`${BACKUP}.service`]: backupUnit(paths),
    ...(paths.console && { [`${CONSOLE}.service`]: consoleUnit(paths.directory, paths.console) }),
  };
}

function natsUnit({ directory, natsServer }: UnitPaths): string {
  return `[Unit]
Description=NATS server of the Ringwall control plane
Wants=network-online.target
After=network-online.target
# On a full disk, nats-server exits until there is room.
StartLimitIntervalSec=0

[Service]
Type=exec
${privateCopy(NATS, directory, ["nats.conf", WATCHDOG_FILE, "keys/nats"])}
ExecStart=/usr/bin/env bash ${WATCHDOG_FILE} ${quote(natsServer)} --config nats.conf
# nats-server exits with 0 on SIGINT; some versions exit with 1 on SIGTERM.
KillSignal=SIGINT
# The watchdog ignores SIGINT.
KillMode=mixed
Restart=always
RestartSec=2
StateDirectory=${NATS}
StateDirectoryMode=0700

${SANDBOX}
MemoryDenyWriteExecute=yes

[Install]
WantedBy=multi-user.target
`;
}

function controlPlaneUnit({ directory, controlPlane }: UnitPaths): string {
  const { node, script, mounts } = controlPlane;
  const keys = SERVICE_NAMES.map((name) => `keys/${name}`);
  return `[Unit]
Description=Ringwall control plane
Wants=${NATS}.service ${BACKUP}.service
After=${NATS}.service

[Service]
Type=exec
EnvironmentFile=${escapeSpecifiers(`${directory}/${ENVIRONMENT_FILE}`)}
${privateCopy(CONTROL_PLANE, directory, keys)}
# systemd does not fix the owner of journals that root has copied into an existing directory.
ExecStartPre=+/usr/bin/env chown -RP --reference=%S/${CONTROL_PLANE}/. %S/${CONTROL_PLANE}/.
ExecStart=${quote(node)} ${ALL_IN_ONE_NODE_OPTIONS.join(" ")} ${quote(script)}
Restart=always
RestartSec=2
# Revocations are kept here, where a restore of the NATS store does not reach.
StateDirectory=${CONTROL_PLANE}
StateDirectoryMode=0700
Environment=RINGWALL_REVOCATIONS_DIR=%S/${CONTROL_PLANE}

${nodeSandbox(mounts)}
[Install]
WantedBy=multi-user.target
`;
}

function backupUnit({ directory, cli: { node, script, mounts } }: UnitPaths): string {
  return `[Unit]
Description=Daily backups of the Ringwall control plane
# It stops, starts and restarts with the control plane, as in a restore or an upgrade.
PartOf=${CONTROL_PLANE}.service
After=${CONTROL_PLANE}.service
StartLimitIntervalSec=0

[Service]
Type=exec
EnvironmentFile=${escapeSpecifiers(`${directory}/${ENVIRONMENT_FILE}`)}
${privateCopy(BACKUP, directory, [BACKUP_KEYS])}
ExecStart=${quote(node)} ${quote(script)} backup %S/${BACKUP} --daily --context ${BACKUP_KEYS}
Restart=always
RestartSec=60
StateDirectory=${BACKUP}
StateDirectoryMode=0700

${nodeSandbox(mounts)}
[Install]
WantedBy=multi-user.target
`;
}

function consoleUnit(directory: string, { node, script, mounts }: ServiceProgram): string {
  return `[Unit]
Description=Ringwall web console
Wants=${NATS}.service
After=${NATS}.service

[Service]
Type=exec
EnvironmentFile=${escapeSpecifiers(`${directory}/${CONSOLE_ENVIRONMENT_FILE}`)}
${privateCopy(CONSOLE, directory, [CONSOLE_KEYS, CONSOLE_FOLDER])}
ExecStart=${quote(node)} ${quote(script)} console
Restart=always
RestartSec=5

${nodeSandbox(mounts)}
[Install]
WantedBy=multi-user.target
`;
}

function nodeSandbox(mounts: readonly string[]): string {
  return `${SANDBOX}
# V8 uses memory protection keys, which @system-service does not include.
SystemCallFilter=pkey_alloc pkey_free pkey_mprotect
${mounts.map((path) => `BindReadOnlyPaths=${quote(path)}\n`).join("")}`;
}

// LoadCredential= would do this, but it needs systemd 247 and flattens directories.
function privateCopy(service: string, directory: string, files: readonly string[]): string {
  const runtime = `/run/${service}`;
  return `# Only root can read the keys. At each start, the service gets a copy of its own
# files in memory. Restart it after you change them.
RuntimeDirectory=${service}
RuntimeDirectoryMode=0700
WorkingDirectory=${runtime}
ExecStartPre=+/usr/bin/env -C ${quote(directory)} cp -RL --parents ${files.join(" ")} ${runtime}
ExecStartPre=+/usr/bin/env chown -R --reference=${runtime} ${runtime}`;
}

function escapeSpecifiers(text: string): string {
  return text.replaceAll("%", "%%");
}

/** Quotes a path as one word; see systemd.syntax(7). */
function quote(path: string): string {
  return escapeSpecifiers(/^[\w@%+./-]+$/.test(path) ? path : JSON.stringify(path));
}
