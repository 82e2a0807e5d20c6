import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Operator, unwrapResponse } from "@ringwall/client";
import { formatJoinToken, KeyPair } from "@ringwall/keys";
import type { TokenRecordSchema } from "@ringwall/wire";

/** What a join token allows. */
export type TokenSpec = Omit<MessageInitShape<typeof TokenRecordSchema>, "key" | "$typeName">;

/** Connection details in a join line: the control plane's address and trusted CA. */
export interface JoinEndpoint {
  readonly url: string;
  readonly prefix: string;
  /** CA certificate in PEM format. */
  readonly authority: string;
}

/**
 * Creates a join token and returns the join line for a host. The token's private key is generated
 * locally and exists only in that line.
 */
export async function createToken(
  operator: Operator,
  spec: TokenSpec,
  { url, prefix, authority }: JoinEndpoint,
): Promise<string> {
  const key = KeyPair.create("user");
  const { credential } = unwrapResponse(
    "token.create",
    await operator.call("token.create", {
      token: { ...spec, key: key.publicKey },
    }),
  );
  return formatJoinToken({ url, prefix, login: { key, token: credential, authority } });
}
