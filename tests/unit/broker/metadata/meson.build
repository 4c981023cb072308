foreach name : [
  'change_set', 'cluster_image', 'image', 'lost_tails', 'metadata_record', 'security_image',
  'topic_index',
]
  test(name, executable('test_metadata_' + name, 'test_' + name + '.c',
    link_with: controller_world, dependencies: [controller_dep, io_dep, check]),
    suite: ['unit', 'broker'], protocol: 'tap')
endforeach
