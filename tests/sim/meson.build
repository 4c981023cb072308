# One folder per simulation.
foreach part : ['cluster', 'raft', 'storage']
  subdir(part)
endforeach
test('mutants', python, args: [files('mutants/run.py'), '--check'], suite: ['unit', 'mutants'],
  protocol: 'tap')
