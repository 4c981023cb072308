foreach name : ['api_table', 'batch', 'codec', 'codec_decode', 'codec_encode', 'codec_print',
    'compress', 'crc32c', 'gaps', 'legacy_conversion', 'record_stream', 'records', 'varint',
    'where']
  test(name, executable('test_' + name, 'test_' + name + '.c',
    dependencies: [protocol_dep, check, zlib, lz4, zstd, snappy]),
    suite: ['unit', 'protocol'], protocol: 'tap')
endforeach
