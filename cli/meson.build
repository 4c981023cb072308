# The client library and the frame of the tools. They do not depend on broker/.
cli_lib = static_library('cli',
  version_header,
  'admin/configs.c',
  'admin/partitions.c',
  'admin/replicas.c',
  'admin/topics.c',
  'client/channel.c',
  'client/client.c',
  'client/config.c',
  'client/failure.c',
  'client/failure_table.c',
  'client/metadata.c',
  'client/socket.c',
  'command/command.c',
  'command/options.c',
  'util/array.c',
  'util/pattern.c',
  'util/props.c',
  'util/text.c',
  include_directories: root, dependencies: [protocol_dep, io_dep, jansson, pcre2])
cli_dep = declare_dependency(link_with: cli_lib,
  dependencies: [protocol_dep, io_dep, jansson, pcre2])

# The rest of the program.
cli_sources = files(
  'format.c',
  'format_voters.c',
  'help.c',
  'main.c',
  'node_command.c',
  'recover.c',
  'tools/tools.c',
  'tools/topics.c',
)
