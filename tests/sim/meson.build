# One folder per simulation.
foreach part : ['cluster', 'raft', 'storage']
  subdir(part)
endforeach
