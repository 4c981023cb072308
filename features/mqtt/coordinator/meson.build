# The MQTT coordinator: a pure state machine.
mqtt_machine_sources = files('describe.c', 'groups.c', 'machine.c', 'retained.c', 'sessions.c',
  'subscriptions.c')
mqtt_machine_lib = static_library('mqtt_machine', mqtt_machine_sources,
  include_directories: root, dependencies: [coordinator_common_dep, protocol_dep])
mqtt_machine_dep = declare_dependency(link_with: mqtt_machine_lib, include_directories: root,
  dependencies: [coordinator_common_dep, protocol_dep])
