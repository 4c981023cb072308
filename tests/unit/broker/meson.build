# The folders mirror broker/; one executable for each source file under test.
foreach part : ['config', 'controller', 'metadata', 'coordinator/group', 'coordinator/transaction']
  subdir(part)
endforeach

# Functions that a test replaces with its own.
wrapped = {
  'replica/test_in_sync': ['clock_monotonic_ms'],
  'replica/test_confirm': ['group_step'],
  'replica/test_group_journal': ['group_step', 'journal_submit_all'],
}
foreach path : [
  'replica/test_claims', 'replica/test_leadership',
  'api/records/test_batch_rules', 'api/records/test_fetch_session', 'api/test_dispatch',
  'api/test_survivor',
  'coordinator/test_offsets_group', 'coordinator/test_pattern',
  'net/test_client_memory',
  'net/test_client_activity', 'net/test_frame_budget', 'net/test_mailbox', 'net/test_shard_map',
  'peer/test_directory', 'peer/test_frames', 'peer/test_link', 'peer/test_liveness',
  'peer/test_places', 'replica/reassignment/test_throttle', 'replica/recovery/test_boot',
  'replica/test_confirm', 'replica/test_early',
  'replica/test_elections', 'replica/test_group_journal', 'replica/test_group_role',
  'replica/test_group_window', 'replica/test_in_sync', 'replica/test_proposals',
  'replica/test_refused', 'request/test_name_set', 'request/test_request_header',
  'security/test_principal_rules', 'quota/test_quota', 'replica/test_run_record',
  'replica/test_id_ranges',
]
  wraps = []
  foreach symbol : wrapped.get(path, [])
    wraps += '-Wl,--wrap=' + symbol
  endforeach
  name = path.replace('/test_', '/').replace('/', '_')
  test(name, executable('test_' + name, path + '.c', link_args: wraps,
    dependencies: [server_dep, name == 'api_dispatch' ? feature_deps : [], check]),
    suite: ['unit', 'broker'], protocol: 'tap')
endforeach

test('disk_plan', executable('test_disk_plan', 'retention/test_disk_plan.c',
  '../../../broker/retention/disk_plan.c',
  dependencies: [base_dep, check]), suite: ['unit', 'broker'], protocol: 'tap')

# For tests/cluster/test_acl_decisions.py.
executable('acl_decide', 'authorizer/decide.c', dependencies: authorizer_dep)

# For tests/cluster/test_java_decisions.py.
executable('java_decide', 'security/decide.c', dependencies: [node_security_dep, config_dep])
