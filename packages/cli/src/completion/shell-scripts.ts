/**
 * The scripts that `zkl completion` prints. They contain no command names, so they stay valid after
 * an upgrade: each Tab runs `zkl __complete SHELL BEFORE [AFTER [WORD [ALIAS]]]` with the text
 * before and after the cursor. No script evaluates or expands that text, or the response.
 */

/** The hidden command that the scripts call. */
export const COMPLETE_COMMAND = '__complete';

// Uses nothing that bash 3.2 lacks, such as compopt or mapfile, and nothing of bash-completion.
const bash = `# bash completion for zkl. Load it with: eval "$(zkl completion bash)"
_zkl_request() {
  # Before bash 4.3, COMP_POINT counts bytes instead of characters.
  if ((BASH_VERSINFO[0] * 100 + BASH_VERSINFO[1] < 403)); then local LC_ALL=C; fi
  local program=$1
  type -P -- "$program" >/dev/null || program=zkl
  command "$program" ${COMPLETE_COMMAND} bash "\${COMP_LINE:0:COMP_POINT}" "\${COMP_LINE:COMP_POINT}" "$2" \\
    "$(alias -- "$1")"
}

_zkl() {
  local line
  COMPREPLY=()
  while IFS= read -r line; do
    COMPREPLY[\${#COMPREPLY[@]}]=$line
  done < <(_zkl_request "$1" "$2" 2>/dev/null </dev/null)
}

complete -o nospace -F _zkl zkl
`;

const zsh = `#compdef zkl
# zsh completion for zkl. Load it after compinit with: eval "$(zkl completion zsh)"
_zkl() {
  local program=\${(Q)words[1]} line
  local -a lines described names parents shown
  whence -p -- "$program" >/dev/null || program=zkl
  lines=("\${(@f)$(command "$program" ${COMPLETE_COMMAND} zsh \\
    "\${(j: :)words[1,CURRENT-1]} $QIPREFIX$IPREFIX$PREFIX" " \${(j: :)words[CURRENT+1,-1]}" \\
    2>/dev/null </dev/null)}")
  compset -P 1 '--*='
  for line in "\${lines[@]}"; do
    case $line in
      file) _files; return ;;
      directory) _files -/; return ;;
      'described '*) described+=("\${line#* }") ;;
      'name '*) names+=("\${line#* }") ;;
      'parent '*) parents+=("\${line#* }") ;;
    esac
  done
  local -i found=1
  _describe zkl described && found=0
  # Matches are whole paths. After compset -P '*/', zsh would unquote a ! in the parent's path.
  shown=("\${(@)names##*/}")
  compadd -d shown -a names && found=0
  shown=("\${(@)^parents##*/}/")
  compadd -d shown -S / -q -a parents && found=0
  return found
}

if [[ $funcstack[1] == _zkl ]]; then _zkl "$@"; else compdef _zkl zkl; fi
`;

const fish = `# fish completion for zkl. Load it with: zkl completion fish | source
function __zkl_complete
    set -l program (commandline -opc)[1]
    command -q -- $program; or set program zkl
    # While completing, fish hides the words after the cursor.
    set -l before (commandline -pc | string collect)
    set -l lines (command $program ${COMPLETE_COMMAND} fish "$before" 2>/dev/null </dev/null)
    switch "$lines[1]"
        case file
            # An unknown command gets the default completion, which is files.
            complete -C "__zkl_files "(commandline -ct)
        case directory
            complete -C "__zkl_files "(commandline -ct) | string match -r -- '.*/$'
        case words
            string join -- \\n $lines[2..]
    end
end

complete -c zkl -e
complete -c zkl -f -a '(__zkl_complete)'
`;

export const COMPLETION_SCRIPTS: Readonly<Record<string, string>> = { bash, zsh, fish };
