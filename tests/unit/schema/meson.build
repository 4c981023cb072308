test('schema', executable('test_schema', 'test_schema.c', dependencies: [schema_dep, check]),
  suite: ['unit', 'schema'], protocol: 'tap')
