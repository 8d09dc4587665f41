// Writes the completion scripts for bash, zsh and fish. Commands and flags are part of the script. For groups, files
// and users it runs `mt completion` again.

import { BaseCommand } from '../common/base-command.ts';
import { flagsOf } from '../help/candidates.ts';
import { COMMAND_NAMES, loadAllCommands, summaryOf } from '../help/command-table.ts';
import { visible } from '../input/definitions.ts';

/**
 * Returns the branches of a `case` on the first two words. An action's branch comes before its parent's, which matches
 * any second word.
 */
async function flagCases(): Promise<string> {
  const cases = (await loadAllCommands()).toReversed().map(async ([name]) => {
    const pattern = name.includes(' ') ? `'${name}'` : `'${name} '*`;
    return `      ${pattern}) flags='${(await flagsOf(name)).join(' ')}' ;;`;
  });
  return (await Promise.all(cases)).join('\n');
}

async function bash(): Promise<string> {
  return `# bash completion for mt. In ~/.bashrc: eval "$(mt completion bash)"
_mt() {
  local cur=\${COMP_WORDS[COMP_CWORD]} flags='' line typed="\${COMP_WORDS[*]:0:COMP_CWORD+1}"
  [[ \${COMP_LINE-} ]] && typed=\${COMP_LINE:0:COMP_POINT}
  COMPREPLY=()
  if ((COMP_CWORD == 1)); then
    COMPREPLY=($(compgen -W '${[...COMMAND_NAMES, 'help'].join(' ')}' -- "$cur"))
  elif [[ $cur == -* && $typed != *' -- '* ]]; then
    case "\${COMP_WORDS[1]} \${COMP_WORDS[2]}" in
${await flagCases()}
    esac
    COMPREPLY=($(compgen -W "$flags" -- "$cur"))
  else
    while IFS= read -r line; do
      if [[ $line == :paths ]]; then
        compopt -o default
      else
        COMPREPLY+=("$line")
      fi
    done < <(mt completion bash-line -- "$typed" "\${2-$cur}" 2>/dev/null)
  fi
}
complete -F _mt mt
`;
}

async function zsh(): Promise<string> {
  const commands = (await loadAllCommands()).filter(([name]) => COMMAND_NAMES.includes(name));
  const described = commands
    .map(([name, { description }]) => `    ${singleQuoted(`${name}:${summaryOf(description)}`)}`)
    .join('\n');
  return `#compdef mt
# zsh completion for mt. In ~/.zshrc, after compinit: eval "$(mt completion zsh)"
_mt() {
  local -a commands found
  local flags=''
  commands=(
${described}
  )
  if ((CURRENT == 2)); then
    _describe command commands
  elif [[ $words[CURRENT] == -* && $words[CURRENT] != *=* ]] && ((\${words[(i)--]} >= CURRENT)); then
    case "$words[2] $words[3]" in
${await flagCases()}
    esac
    compadd -- \${=flags}
  else
    found=("\${(@f)$(mt completion candidates -- "\${(@Q)words[2,CURRENT-1]}" "\${PREFIX%%[\\\\\\'\\"]*}" 2>/dev/null)}")
    if [[ $found[1] == :paths ]]; then
      compset -P 1 '--*='
      _files
    else
      compadd -- $found
    fi
  fi
}
# As a file in $fpath, this script is the body of _mt at the first Tab.
if [[ $funcstack[1] == _mt ]]; then _mt "$@"; else compdef _mt mt; fi
`;
}

async function fish(): Promise<string> {
  const lines = [
    '# fish completion for mt. Save as ~/.config/fish/completions/mt.fish',
    'function __mt_candidates',
    // fish filters the candidates itself, so the word is passed only up to its first quote or backslash.
    `  set -l typed (commandline -opc) (commandline -ct | string replace -r '[\\x22\\x27\\x5c].*' '')`,
    '  for line in (mt completion candidates -- $typed[2..-1] 2>/dev/null)',
    '    if test "$line" = :paths',
    '      __fish_complete_path (commandline -ct)',
    '    else',
    "      printf '%s\\n' $line",
    '    end',
    '  end',
    'end',
    // An action may have the name of a command, so the command must be the first word.
    'function __mt_is',
    '  set -l typed (commandline -opc)',
    '  test "$typed[2]" = $argv[1]; and contains -- $argv[-1] $typed',
    'end',
    'complete -c mt -f',
    "complete -c mt -n 'not __fish_use_subcommand' -a '(__mt_candidates)'",
  ];

  for (const [name, command] of await loadAllCommands()) {
    if (COMMAND_NAMES.includes(name))
      lines.push(
        `complete -c mt -n __fish_use_subcommand -a ${name} -d ${singleQuoted(summaryOf(command.description))}`,
      );
    const own: Record<string, { type: string; description?: string }> = visible(command.flags);
    for (const [flag, { type, description }] of Object.entries(own)) {
      const value = type === 'option' ? ' -r' : '';
      lines.push(`complete -c mt -n '__mt_is ${name}' -l ${flag}${value} -d ${singleQuoted(description ?? '')}`);
    }
  }

  const common: Record<string, { type: string; description?: string }> = BaseCommand.baseFlags;
  for (const [flag, { type, description }] of Object.entries(common)) {
    lines.push(`complete -c mt -l ${flag}${type === 'option' ? ' -r' : ''} -d ${singleQuoted(description ?? '')}`);
  }
  return `${lines.join('\n')}\n`;
}

/** Puts text in single quotes, for any of the three shells. */
function singleQuoted(text: string): string {
  return `'${text.replaceAll("'", '’')}'`;
}

export const COMPLETION_SCRIPTS = { bash, zsh, fish } as const;
