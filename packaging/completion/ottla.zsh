#compdef ottla
# Zsh completion for ottla. It asks the bash completion, which is installed below the same prefix.

local script=${${(%):-%x}:A:h:h:h}/bash-completion/completions/ottla
local -a found
found=(${(f)"$(bash -c '. "$0"; _ottla_print "$@"' $script "${(@Q)words[1,CURRENT]}")"})
compadd -a found || _files
