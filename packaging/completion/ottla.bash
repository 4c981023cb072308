# shellcheck shell=bash
# Bash completion for ottla and its Kafka tools. Commands and options come from --help; topic and
# group names come from the broker or profile of the command, if it responds within a second. The
# completions of zsh and fish call _ottla_print.

# Offers the lines of stdin that start with the current word. They are quoted, never evaluated.
_ottla_offer() {
  local line
  while IFS= read -r line; do
    if [[ -n $line && $line == "${COMP_WORDS[COMP_CWORD]}"* ]]; then
      if [ -z "${_ottla_is_plain:-}" ]; then printf -v line %q "$line"; fi
      COMPREPLY+=("$line")
    fi
  done
}

# Prints the options with which a Kafka tool reaches the cluster of the command line.
_ottla_target() {
  local server='' profile=${OTTLA_PROFILE:-}
  local servers=' (-b *|--bootstrap-server[ =]+)([^ ]+)' profiles=' --profile[ =]+([^ ]+)'
  if [[ $COMP_LINE =~ $servers ]]; then server=${BASH_REMATCH[2]}; fi
  if [[ $COMP_LINE =~ $profiles ]]; then profile=${BASH_REMATCH[1]}; fi
  if [ -z "$profile$server${OTTLA_BOOTSTRAP_SERVER:-}" ]; then
    profile=$(_ottla_profiles true)
  fi
  if [ -n "$profile" ]; then
    printf '%s\n' --profile "$profile"
  else
    server=${server:-${OTTLA_BOOTSTRAP_SERVER:-localhost:9092}}
  fi
  if [ -n "$server" ]; then printf '%s\n' --bootstrap-server "$server"; fi
}

# _ottla_profiles [true]: all names, or that of the one in use
_ottla_profiles() {
  ottla profile list --json 2>/dev/null |
    sed -n -e 's/^ *"profile": "\(.*\)",$/\1/' -e 'T other' -e h -e ':other' \
      -e "/^ *\"in_use\": ${1:-}/{g;p}"
}

# _ottla_names topic|group
_ottla_names() {
  local target
  mapfile -t target < <(_ottla_target)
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
    timeout 1 ottla "$tool" "${target[@]}" --list 2>/dev/null || break
  done
}

# _ottla_list schema|user|mirror
_ottla_list() {
  local target
  mapfile -t target < <(_ottla_target)
  if [ "$1" != schema ]; then
    target+=(--names)
  elif [ "${target[0]}" = --profile ]; then
    target=("${target[@]:0:2}")
  else
    target=()
  fi
  timeout 1 ottla "$1" list "${target[@]}" 2>/dev/null
}

_ottla_topic_keys=(cleanup.policy compression.type delete.retention.ms max.message.bytes
  message.timestamp.type min.compaction.lag.ms min.insync.replicas retention.bytes retention.ms
  segment.bytes segment.ms)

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
  elif [[ $previous == -t && $command =~ ^(group|replay|acl)$ ]]; then
    _ottla_offer < <(_ottla_names topic)
  elif [[ $previous == -g && $command =~ ^(consume|replay|acl)$ ]]; then
    _ottla_offer < <(_ottla_names group)
  elif [[ $command == topic && $previous =~ ^(-c|--config|--unset)$ ]]; then
    _ottla_offer < <(printf '%s\n' "${_ottla_topic_keys[@]}")
  elif [[ $previous == --subject* ]]; then
    _ottla_offer < <(_ottla_list schema)
  elif [[ $previous == --user || ($command == quota && $previous == -u) ]]; then
    _ottla_offer < <(_ottla_list user)
  elif [[ $previous == --profile || ($command == profile && $COMP_CWORD == 3) ]]; then
    _ottla_offer < <(_ottla_profiles)
  elif [[ $command != mirror && $previous =~ ^--(from|to|before|until)$ ]]; then
    _ottla_offer < <(printf '%s\n' first last)
  elif [[ $COMP_CWORD == "$first" && $help == *$'\nCommands:'* ]]; then
    _ottla_offer < <(sed -n '/^Commands:/,/^$/s/^  \([a-zA-Z-]\+\).*/\1/p' <<<"$help")
  elif [[ $previous != -* ]]; then
    case $command in
      topic | produce | consume | replay | trace) _ottla_offer < <(_ottla_names topic) ;;
      group) _ottla_offer < <(_ottla_names group) ;;
      schema | user | mirror) _ottla_offer < <(_ottla_list "$command") ;;
    esac
  fi
}

# _ottla_print WORD..: the completions of the last word, unquoted and one on each line
_ottla_print() {
  local _ottla_is_plain=1 COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)) COMP_LINE=$*
  _ottla
  if [ ${#COMPREPLY[@]} -gt 0 ]; then printf '%s\n' "${COMPREPLY[@]}"; fi
}

complete -o default -F _ottla ottla
while IFS= read -r _ottla_tool; do
  complete -o default -F _ottla "$_ottla_tool" "$_ottla_tool.sh"
done < <(ottla --list-tools 2>/dev/null)
unset _ottla_tool
