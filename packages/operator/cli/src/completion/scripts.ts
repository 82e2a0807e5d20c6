/** A shell that has a completion script. */
export type Shell = "bash" | "zsh" | "fish";

// Each script passes the line up to the cursor to `ringwall completion SHELL --line=...`. The reply
// is `files`, or `words` followed by the word under the cursor and then one candidate per line.
// No space follows a candidate that ends in `=`. Users save these scripts, so keep this stable.

const BASH = `_ringwall() {
  local kind current word program="\${1/#\\~/$HOME}"
  COMPREPLY=()
  {
    read -r kind
    IFS= read -r current
    # Bash replaces only $2, the part of the word after the last = or quote.
    while IFS= read -r word; do COMPREPLY+=("\${word#"\${current%"$2"}"}"); done
  } < <("$program" completion bash --line="\${COMP_LINE:0:COMP_POINT}" 2>/dev/null </dev/null)
  if [ "$kind" = files ]; then compopt -o default; fi
  if [[ "\${COMPREPLY[0]-}" == *= ]]; then compopt -o nospace; fi
  return 0
}
complete -F _ringwall ringwall
`;

const ZSH = `#compdef ringwall
_ringwall() {
  local line="\${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX" program=\${(Q)words[1]/#\\~/$HOME}
  local -a answer candidates
  answer=("\${(@f)$("$program" completion zsh --line="$line" 2>/dev/null </dev/null)}")
  if [[ $answer[1] == files ]]; then
    compset -P '--*='
    _files
    return
  fi
  candidates=(\${answer[3,-1]})
  local result=1
  compadd -S '' -- \${(M)candidates:#*=} && result=0
  compadd -- \${candidates:#*=} && result=0
  return result
}
if [[ $funcstack[1] == _ringwall ]]; then _ringwall; else compdef _ringwall ringwall; fi
`;

const FISH = `function __ringwall_complete
    set -l program (string replace -r '^~' $HOME -- (commandline -opc)[1])
    set -l line (commandline -cp | string join ' ')
    set -l answer ($program completion fish --line="$line" 2>/dev/null </dev/null)
    if test "$answer[1]" = files
        __fish_complete_path (commandline -ct | string replace -r '^--[^=]*=' '')
    else if set -q answer[3]
        printf '%s\\n' $answer[3..-1]
    end
end
complete -c ringwall -f -a '(__ringwall_complete)'
`;

/** The completion script of each shell. */
export const COMPLETION_SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: BASH,
  zsh: ZSH,
  fish: FISH,
};
