/** DNS over TCP: each message follows its length. */
import type { Socket } from "node:net";

export function frame(message: Buffer): Buffer {
  return Buffer.concat([Buffer.from([message.length >> 8, message.length & 0xff]), message]);
}

export function readFrames(socket: Socket, received: (message: Buffer) => void): void {
  let rest = Buffer.alloc(0);
  socket.on("data", (part: Buffer) => {
    rest = Buffer.concat([rest, part]);
    while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE()) {
      const end = 2 + rest.readUInt16BE();
      received(rest.subarray(2, end));
      rest = rest.subarray(end);
    }
  });
}
