/** What tests need of Docker and Podman alike. */
export interface ContainerEngine extends AsyncDisposable {
  /** The path of the engine's API socket. */
  readonly socket: string;
  /** Runs a shell script on the machine, in which `docker` and `docker compose` use this engine. */
  sh(script: string): Promise<string>;
  /** Returns the path of a container's network namespace. */
  networkNamespace(container: string): Promise<string>;
  /** Ends the engine's service as an administrator does. */
  stop(): Promise<void>;
  /** Kills the engine and its containers, and loses /run. */
  cutPower(): Promise<void>;
  /** Starts the engine after `stop` or `cutPower`, with the containers that always restart. */
  resume(): Promise<void>;
}

/** Returns a script that imports an image of this machine's `programs`, with the files of `folder`. */
export function imageScript(name: string, folder: string, programs: readonly string[]): string {
  return `mkdir -p ${folder}/bin; cd ${folder}
    for program in ${programs.join(" ")}; do
      cp "$(command -v $program)" bin/
      for library in $(ldd bin/$program | grep -o '/[^ ]*'); do cp --parents -L $library .; done
    done
    for name in httpd wget; do ln -sf busybox bin/$name; done
    echo served > index.html
    tar -c . | docker import - ${name}`;
}
