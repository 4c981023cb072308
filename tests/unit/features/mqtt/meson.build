# The simulator of the MQTT coordinator, and the properties of topic filters and the index.
test('mqtt_filters', executable('test_mqtt_filters', 'test_filters.c',
  '../../../../features/mqtt/filter_tree.c', dependencies: [protocol_dep, check]),
  suite: ['unit', 'broker'], protocol: 'tap')
test('mqtt_index', executable('test_mqtt_index', 'test_index.c',
  '../../../../features/mqtt/spans.c', '../../../../features/mqtt/index.c',
  dependencies: [protocol_dep, xxhash, check]), suite: ['unit', 'broker'], protocol: 'tap')
test('sim_mqtt', executable('sim_mqtt', 'sim_mqtt.c', dependencies: mqtt_machine_dep),
  args: ['1', '2000'], suite: ['sim', 'broker'], timeout: 600)
