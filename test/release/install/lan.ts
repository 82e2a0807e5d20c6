import { Machine } from "./machine.ts";
import { documented, releaseFile } from "./site.ts";

/** Boots a machine that `stack` disposes of, and installs the package on it. */
export async function startInstalled(stack: AsyncDisposableStack, name: string): Promise<Machine> {
  const machine = stack.use(await Machine.start(name));
  machine.upload(releaseFile("*.deb"));
  await machine.run(documented("install=deb"));
  return machine;
}

/** Gives a machine the bridge `lan`, and an SSH key. */
export async function createLan(admin: Machine, address: string): Promise<void> {
  // Without a fixed MAC address, a bridge changes its own when it gets a port.
  await admin.run(`
    ip link add lan address 02:00:00:00:00:01 type bridge
    ip address add ${address}/24 dev lan; ip link set lan up
    mkdir .ssh; echo 'StrictHostKeyChecking accept-new' >.ssh/config
    ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519`);
}

/** Connects a server to the bridge of `admin`, which can then log in to it as root. */
export async function addServer(admin: Machine, server: Machine, address: string): Promise<void> {
  admin.connect(server, `to${address}`);
  await admin.run(`ip link set to${address} master lan up`);
  await server.run(`ip address add ${address}/24 dev eth0; ip link set eth0 up`);
  await startSsh(admin, server, address);
}

/** Starts an SSH server that accepts the key of `admin`. */
export async function startSsh(admin: Machine, server: Machine, address: string): Promise<void> {
  const key = await admin.run("cat .ssh/id_ed25519.pub");
  await server.run(`
    chmod 700 .; mkdir -p .ssh /etc/dropbear; echo '${key}' >.ssh/authorized_keys
    systemd-run dropbear -F -R -s`);
  await admin.waitFor(`ssh root@${address} true`);
}
