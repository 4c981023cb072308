# shellcheck shell=bash
# Bash completion for ottla and its Kafka tools. Commands and options come from --help; topic and
# group names come from the broker on the command line, if it responds within a second.

# Offers the lines of stdin that start with the current word. They are quoted, never evaluated.
_ottla_offer() {
  local line
  while IFS= read -r line; do
    if [[ -n $line && $line == "${COMP_WORDS[COMP_CWORD]}"* ]]; then
      printf -v line %q "$line"
      COMPREPLY+=("$line")
    fi
  done
}

# _ottla_names topic|group
_ottla_names() {
  local server=${OTTLA_BOOTSTRAP_SERVER:-localhost:9092}
  local pattern=' (-b|--bootstrap-server)[ =]+([^ ]+)'
  if [[ $COMP_LINE =~ $pattern ]]; then server=${BASH_REMATCH[2]}; fi
  local tool tools=kafka-topics
  if [ "$1" = group ]; then
    case $COMP_LINE in
      *kafka-*share-* | *"ottla replay"*) tools=kafka-share-groups ;;
      *kafka-streams-groups*) tools=kafka-streams-groups ;;
      *"ottla group"* | *kafka-configs*)
        tools="kafka-consumer-groups kafka-share-groups kafka-streams-groups" ;;
      *) tools=kafka-consumer-groups ;;
    esac
  fi
  for tool in $tools; do
    timeout 1 ottla "$tool" --bootstrap-server "$server" --list 2>/dev/null || break
  done
}

_ottla() {
  local current=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]}
  local command=${COMP_WORDS[0]##*/} first=1 help
  COMPREPLY=()
  if [ "$command" = ottla ]; then
    if [ "$COMP_CWORD" = 1 ]; then
      _ottla_offer < <(ottla help all | sed -n 's/^  ottla \([a-z-]*\).*/\1/p'; ottla --list-tools)
      return
    fi
    command=${COMP_WORDS[1]} first=2
  fi
  # These would take --help for a file or a class.
  case $command in kafka-server-* | kafka-run-class*) return ;; esac
  help=$(ottla "$command" --help 2>&1)
  if [[ $current == -* ]]; then
    _ottla_offer < <(grep -oE '^ +(-., )?--[a-z.-]+' <<<"$help" | grep -oE -e '--.*' | sort -u)
  elif [[ $previous == --topic || $previous == --group ]]; then
    _ottla_offer < <(_ottla_names "${previous#--}")
  elif [[ $previous == --profile || ($command == profile && $COMP_CWORD == 3) ]]; then
    _ottla_offer < <(ottla profile list --json | sed -n 's/^ *"profile": "\(.*\)",$/\1/p')
  elif [[ $command != mirror && $previous =~ ^--(from|to|before)$ ]]; then
    _ottla_offer < <(printf '%s\n' first last)
  elif [[ $COMP_CWORD == "$first" && $help == *$'\nCommands:'* ]]; then
    _ottla_offer < <(sed -n '/^Commands:/,/^$/s/^  \([a-zA-Z-]\+\).*/\1/p' <<<"$help")
  elif [[ $previous != -* ]]; then
    case $command in
      topic | produce | consume | replay | trace) _ottla_offer < <(_ottla_names topic) ;;
      group) _ottla_offer < <(_ottla_names group) ;;
    esac
  fi
}

complete -o default -F _ottla ottla
while IFS= read -r _ottla_tool; do
  complete -o default -F _ottla "$_ottla_tool" "$_ottla_tool.sh"
done < <(ottla --list-tools 2>/dev/null)
unset _ottla_tool
