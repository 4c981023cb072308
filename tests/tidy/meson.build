# The style law. tidy.py reads the tree; the self-test shows that each rule can fail; headers.py
# compiles each header alone.
source = meson.project_source_root()
tidy_tests = {
  'tidy': [files('tidy.py'), source],
  'tidy_self': [files('test_tidy.py')],
  'problem_pages': [files('problem_pages.py')],
  'headers': [files('headers.py'), source, meson.project_build_root()] + cc.cmd_array(),
}
foreach name, words : tidy_tests
  # The build's Python may be older than the one that scripts/test puts first on PATH.
  test(name, find_program('env'), args: ['python3', '-B'] + words, suite: ['unit', 'tidy'],
    protocol: 'tap', timeout: 600)
endforeach
