# The consensus core: pure, uses base/ only.
raft_lib = static_library('raft',
  'actions.c', 'election.c', 'follower.c', 'hibernation.c', 'look.c', 'lost_tail.c', 'members.c', 'membership.c',
  'quorum.c', 'raft.c', 'read.c', 'recovery.c', 'replication.c', 'snapshot.c', 'spares.c',
  'grant.c', 'text.c', 'transfer.c', 'window.c',
  include_directories: root, dependencies: base_dep)
raft_dep = declare_dependency(link_with: raft_lib, dependencies: base_dep)
