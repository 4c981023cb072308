test('mirror_batches', executable('test_mirror_batches', 'test_mirror_batches.c',
  '../../../../features/mirror/copy/batches.c', dependencies: [protocol_dep, check]),
  suite: ['unit', 'services'], protocol: 'tap')
