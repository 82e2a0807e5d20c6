import type { Socket } from "node:net";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { messageOf } from "@ringwall/basics";
import { RequestSchema, ResponseSchema } from "./gen/nri_pb.ts";

// NRI runs two ttrpc connections over one socket, one for each side's calls. A chunk of either starts
// with its channel and length: https://github.com/containerd/nri/tree/main/pkg/net/multiplex.
// The frames inside are described in https://github.com/containerd/ttrpc/blob/main/PROTOCOL.md.
const CHUNK_HEADER_BYTES = 8;
const FRAME_HEADER_BYTES = 10;
const MAX_CHUNK_BYTES = FRAME_HEADER_BYTES + 4 * 1024 * 1024;
const FRAME_REQUEST = 1;
const FRAME_RESPONSE = 2;

/** The two services of NRI, each with its channel. */
const SERVICES = {
  plugin: { name: "nri.pkg.api.v1alpha1.Plugin", channel: 1 },
  runtime: { name: "nri.pkg.api.v1alpha1.Runtime", channel: 2 },
} as const;

/** The gRPC status codes that are used here. */
export const STATUS_CODES = { unknown: 2, unimplemented: 12, unavailable: 14 } as const;

/** A call that failed with a gRPC status. */
export class CallError extends Error {
  override readonly name = "CallError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** Answers one call of the other side. A rejection fails the call. */
export type CallHandler = (method: string, payload: Uint8Array) => Promise<Uint8Array>;

interface PendingCall {
  readonly resolve: (payload: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

/** Splits a byte stream into records that have a header with the length of their body. */
class RecordReader {
  readonly #headerBytes: number;
  readonly #lengthOffset: number;
  #buffer: Buffer = Buffer.alloc(0);

  constructor(headerBytes: number, lengthOffset: number) {
    this.#headerBytes = headerBytes;
    this.#lengthOffset = lengthOffset;
  }

  /** Returns the records that `bytes` completes, with their headers. Throws for an oversized one. */
  *read(bytes: Buffer): Generator<Buffer> {
    this.#buffer = Buffer.concat([this.#buffer, bytes]);
    while (this.#buffer.length >= this.#headerBytes) {
      const length = this.#buffer.readUInt32BE(this.#lengthOffset);
      if (length > MAX_CHUNK_BYTES) {
        throw new Error(`a message has ${length} bytes; the limit is ${MAX_CHUNK_BYTES}`);
      }
      const end = this.#headerBytes + length;
      if (this.#buffer.length < end) return;
      const record = this.#buffer.subarray(0, end);
      this.#buffer = this.#buffer.subarray(end);
      yield record;
    }
  }
}

/** One end of an NRI socket. A malformed message destroys the socket with an error. */
export class NriConnection {
  readonly #socket: Socket;
  readonly #remote: (typeof SERVICES)[keyof typeof SERVICES];
  readonly #handle: CallHandler;
  readonly #pending = new Map<number, PendingCall>();
  /** The streams that a client opens have odd ids. */
  #nextStream = 1;

  constructor(socket: Socket, side: keyof typeof SERVICES, handle: CallHandler) {
    this.#socket = socket;
    this.#remote = side === "plugin" ? SERVICES.runtime : SERVICES.plugin;
    this.#handle = handle;
    const chunks = new RecordReader(CHUNK_HEADER_BYTES, 4);
    const channels = new Map<number, RecordReader>(
      Object.values(SERVICES).map(({ channel }) => [
        channel,
        new RecordReader(FRAME_HEADER_BYTES, 0),
      ]),
    );
    socket.on("data", (bytes: Buffer) => {
      try {
        for (const chunk of chunks.read(bytes)) {
          const channel = chunk.readUInt32BE(0);
          const frames = channels.get(channel)?.read(chunk.subarray(CHUNK_HEADER_BYTES)) ?? [];
          for (const frame of frames) this.#receive(channel, frame);
        }
      } catch (thrown) {
        socket.destroy(new Error(`invalid NRI message: ${messageOf(thrown)}`));
      }
    });
    socket.on("close", () => {
      for (const { reject } of this.#pending.values()) reject(new Error("the connection closed"));
      this.#pending.clear();
    });
  }

  /** Calls a method of the other side. Rejects with CallError, or when the connection closes. */
  call(method: string, payload: Uint8Array): Promise<Uint8Array> {
    if (this.#socket.destroyed) return Promise.reject(new Error("the connection closed"));
    const stream = this.#nextStream;
    this.#nextStream += 2;
    const request = create(RequestSchema, { service: this.#remote.name, method, payload });
    this.#send(this.#remote.channel, stream, FRAME_REQUEST, toBinary(RequestSchema, request));
    return new Promise((resolve, reject) => this.#pending.set(stream, { resolve, reject }));
  }

  #receive(channel: number, frame: Buffer): void {
    const stream = frame.readUInt32BE(4);
    const body = frame.subarray(FRAME_HEADER_BYTES);
    if (frame[8] === FRAME_REQUEST) {
      const { method, payload } = fromBinary(RequestSchema, body);
      void this.#answer(channel, stream, method, payload);
    } else if (frame[8] === FRAME_RESPONSE) {
      const { status, payload } = fromBinary(ResponseSchema, body);
      const call = this.#pending.get(stream);
      this.#pending.delete(stream);
      if (status?.code) call?.reject(new CallError(status.code, status.message));
      else call?.resolve(payload);
    }
  }

  async #answer(channel: number, stream: number, method: string, input: Uint8Array): Promise<void> {
    const response = await this.#handle(method, input).then(
      (payload) => create(ResponseSchema, { status: {}, payload }),
      (thrown: unknown) => {
        const code = thrown instanceof CallError ? thrown.code : STATUS_CODES.unknown;
        return create(ResponseSchema, { status: { code, message: messageOf(thrown) } });
      },
    );
    this.#send(channel, stream, FRAME_RESPONSE, toBinary(ResponseSchema, response));
  }

  #send(channel: number, stream: number, type: number, body: Uint8Array): void {
    if (this.#socket.destroyed) return;
    const header = Buffer.alloc(CHUNK_HEADER_BYTES + FRAME_HEADER_BYTES);
    header.writeUInt32BE(channel, 0);
    header.writeUInt32BE(FRAME_HEADER_BYTES + body.length, 4);
    header.writeUInt32BE(body.length, 8);
    header.writeUInt32BE(stream, 12);
    header.writeUInt8(type, 16);
    this.#socket.write(Buffer.concat([header, body]));
  }
}
