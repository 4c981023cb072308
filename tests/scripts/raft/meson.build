raft_script = executable('raft_script', 'main.c', 'nodes.c',
  dependencies: raft_dep, include_directories: root)
foreach name : ['election', 'replication', 'conflict', 'membership', 'transfer', 'read', 'rest', 'gone',
                'snapshot', 'withdraw', 'held', 'newcomer', 'forgetful', 'forgetful_odd',
                'forgetful_even', 'read_timeout', 'transfer_withdrawn', 'steady', 'removed',
                'joining', 'joining_quorum', 'recount']
  test('raft_script_' + name, raft_script, args: files(name + '.txt'), suite: ['scripts', 'raft'])
endforeach
