import type { MessageInitShape } from "@bufbuild/protobuf";
import { accepted, type Operator } from "@ringwall/client";
import { formatJoinText, KeyPair } from "@ringwall/keys";
import type { TokenRecordSchema } from "@ringwall/wire";

/** What a join token allows. */
export type TokenSpec = Omit<MessageInitShape<typeof TokenRecordSchema>, "key" | "$typeName">;

/** Connection details in a join line: the control plane's address and trusted CA. */
export interface JoinPlace {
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
  { url, prefix, authority }: JoinPlace,
): Promise<string> {
  const key = KeyPair.create("user");
  const { credential } = accepted(
    "token.create",
    await operator.call("token.create", {
      token: { ...spec, key: key.publicKey },
    }),
  );
  return formatJoinText({ url, prefix, login: { key, token: credential, authority } });
}
