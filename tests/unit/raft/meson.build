foreach name : ['follower', 'members', 'membership', 'raft', 'replication', 'snapshot', 'voters',
                'window', 'older_disk']
  test('raft_' + name, executable('test_raft_' + name, 'test_' + name + '.c',
    dependencies: [raft_dep, check], include_directories: root), suite: ['unit', 'raft'],
    protocol: 'tap')
endforeach
