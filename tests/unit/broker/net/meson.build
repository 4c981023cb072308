foreach name : ['frame_budget', 'mailbox']
  test(name, executable('test_' + name, 'test_' + name + '.c',
    dependencies: [broker_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')
endforeach
