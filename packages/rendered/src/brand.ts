/**
 * Implements `Canonical` at run time as a private field stamped on the value itself. The field
 * cannot be forged or removed, is invisible to codecs, comparisons and copies, and takes about a
 * nanosecond to test. A WeakSet would also work, but every garbage collection would have to scan
 * its entries, one for each of the hundred thousand bodies that a renderer holds.
 */

declare const canonicalBrand: unique symbol;

/**
 * A value in canonical form. It must never be mutated: canonical values share structure, and their
 * digests and differences are cached. Messages are frozen. Arrays are not, because V8 reads frozen
 * arrays at half the speed, so treat them as read-only.
 */
export type Canonical<T> = T & { readonly [canonicalBrand]: true };

/** The kind of strings in a canonical set. */
export type SetKind = "peers" | "endpoints";

/** Returns its constructor argument, so that a subclass adds its private fields to that object. */
class Given {
  constructor(target: object) {
    // biome-ignore lint/correctness/noConstructorReturn: this is how a field gets onto a given object
    return target;
  }
}

class MessageBrand extends Given {
  #digest: string | undefined;

  static has(target: object): boolean {
    return #digest in target;
  }

  static digest(target: object): string | undefined {
    return #digest in target ? target.#digest : undefined;
  }

  static remember(target: object, digest: string): void {
    if (#digest in target) target.#digest = digest;
  }
}

class SetBrand extends Given {
  readonly #kind: SetKind;
  #digest: string | undefined;

  constructor(target: object, kind: SetKind) {
    super(target);
    this.#kind = kind;
  }

  static has(target: object, kind: SetKind): boolean {
    return #kind in target && target.#kind === kind;
  }

  static digest(target: object): string | undefined {
    return #kind in target ? target.#digest : undefined;
  }

  static remember(target: object, digest: string): void {
    if (#kind in target) target.#digest = digest;
  }
}

/** Marks a message as canonical and freezes it. Its parts must already be canonical. */
export function sealMessage<T extends object>(message: T): Canonical<T> {
  new MessageBrand(message);
  // The cast is safe: the mark was just added.
  return Object.freeze(message) as Canonical<T>;
}

/** Marks a list as a canonical set. It must be sorted, unique and normalised for its kind. */
export function sealSet(texts: string[], kind: SetKind): Canonical<string[]> {
  new SetBrand(texts, kind);
  // The cast is safe: the mark was just added.
  return texts as Canonical<string[]>;
}

/** True if this object was marked by `sealMessage`. An equal copy does not count. */
export function isCanonicalMessage<T extends object>(message: T): message is Canonical<T> {
  return MessageBrand.has(message);
}

/** True if this array was marked by `sealSet` with this kind. An equal copy does not count. */
export function isCanonicalSet(
  texts: readonly string[],
  kind: SetKind,
): texts is Canonical<string[]> {
  return SetBrand.has(texts, kind);
}

/** Returns the cached digest of a canonical policy, if any. */
export const messageDigest = (message: object): string | undefined => MessageBrand.digest(message);

/** Caches the digest of a canonical policy. */
export const rememberMessageDigest = (message: object, digest: string): void =>
  MessageBrand.remember(message, digest);

/** Returns the cached digest of a canonical set, if any. */
export const setDigest = (texts: readonly string[]): string | undefined => SetBrand.digest(texts);

/** Caches the digest of a canonical set. */
export const rememberSetDigest = (texts: readonly string[], digest: string): void =>
  SetBrand.remember(texts, digest);
