# The simulator of the MQTT coordinator, and the properties of topic filters.
test('mqtt_filters', executable('test_mqtt_filters', 'test_filters.c',
  '../../../../../broker/mqtt_listener/filter_tree.c', dependencies: [protocol_dep, check]),
  suite: ['unit', 'broker'], protocol: 'tap')
test('sim_mqtt', executable('sim_mqtt', 'sim_mqtt.c', dependencies: mqtt_machine_dep),
  args: ['1', '2000'], suite: ['sim', 'broker'], timeout: 600)
