# In the order in which they use each other.
foreach part : ['http', 'consumption', 'queues', 'backup', 'balance', 'mirror', 'mqtt', 'registry',
    'http_api', 'rest_proxy']
  subdir(part)
endforeach
feature_deps = [backup_dep, balance_dep, mirror_dep, mqtt_dep, queues_dep]
