/** The pinned release that runs the sources and that the host packages contain. */
export const NODE_VERSION: string;

/** Returns the path of a Node of this release line, which it downloads if there is none. */
export function provideNode(
  root: string,
  say: (text: string) => void,
  line?: number,
): Promise<string>;
