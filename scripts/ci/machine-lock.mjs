// Keeps two runs from overloading one machine.
import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout } from "node:timers/promises";

const POLL_MS = 500;

/**
 * Waits until no other process holds the lock, and then holds it until this one exits. The lock is an
 * abstract socket, which all users share and Linux releases however its owner ends.
 * @param {string} name
 * @param {() => void} onWait called once if the lock is taken
 * @returns {Promise<void>}
 */
export async function lockMachine(name, onWait) {
  if (process.platform !== "linux") return;
  for (let attempt = 0; ; attempt += 1) {
    const server = createServer((socket) => socket.destroy());
    try {
      await once(server.listen(`\0${name}`), "listening");
      server.unref();
      return;
    } catch (error) {
      if (error.code !== "EADDRINUSE") throw error;
    }
    if (attempt === 0) onWait();
    await setTimeout(POLL_MS);
  }
}
