transaction_bench = static_library('transaction_bench', 'bench.c',
  include_directories: root, dependencies: [transaction_dep, check])
foreach name : ['coordinator', 'partition_set', 'random_events']
  test('transaction_' + name, executable('test_transaction_' + name, 'test_' + name + '.c',
    link_with: transaction_bench, dependencies: [transaction_dep, io_dep, check]),
    suite: ['unit', 'broker'], protocol: 'tap')
endforeach
