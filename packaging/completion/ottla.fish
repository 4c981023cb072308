# Fish completion for ottla. It asks the bash completion, which is installed below the same prefix.

set -g __ottla_script (status dirname)/../../bash-completion/completions/ottla

function __ottla_complete
    set -l current (commandline -ct)
    bash -c '. "$0"; _ottla_print "$@"' $__ottla_script (commandline -opc) "$current"
end

complete -c ottla -a '(__ottla_complete)'
