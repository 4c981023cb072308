# One folder per simulation.
foreach part : ['cluster', 'raft', 'storage']
  subdir(part)
endforeach
test('mutants', python, args: [files('mutants/run.py'), '--check'], suite: ['unit', 'mutants'],
  protocol: 'tap')
if get_option('planted')
  test('planted_patches', python, args: [files('mutants/run.py')], suite: ['sim', 'planted'],
    protocol: 'tap', timeout: 3600)
endif
