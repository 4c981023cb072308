# One folder per simulation.
tiered = files('tiered.py')
foreach part : ['cluster', 'raft', 'storage']
  subdir(part)
endforeach
