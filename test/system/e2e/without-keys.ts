import { once } from "node:events";
import { connect } from "node:net";
import { connect as encrypt } from "node:tls";

/**
 * Connects to a NATS server without credentials or certificate verification, and returns its reply.
 */
export async function answerWithoutKeys(port: number): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "data");
    const client = encrypt({ socket, rejectUnauthorized: false });
    client.on("error", () => undefined);
    client.write('CONNECT {"verbose":false,"pedantic":false,"tls_required":true}\r\nPING\r\n');
    const [answer] = await once(client, "data");
    return String(answer);
  } finally {
    socket.destroy();
  }
}
