foreach name : ['jaas', 'kerberos_rules', 'names', 'oauth', 'token_refresh']
  test(name, executable('test_' + name, 'test_' + name + '.c',
    dependencies: [security_dep, check]), suite: ['unit', 'security'], protocol: 'tap')
endforeach
