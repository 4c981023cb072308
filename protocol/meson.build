subdir('messages')
protocol_include = include_directories('.')
protocol_lib = static_library('protocol',
  message_sources, 'api_table.c', 'batch.c', 'codec.c', 'codec_decode.c', 'codec_encode.c',
  'codec_print.c', 'codec_random.c',
  'compress.c', 'compress_gzip.c', 'compress_lz4.c', 'compress_snappy.c', 'compress_zstd.c',
  'control.c', 'crc32c.c', 'record_cursor.c', 'record_delay.c', 'record_stream.c', 'records.c',
  'gaps.c', 'steering.c',
  'legacy/down_conversion.c', 'legacy/message.c', 'legacy/stored_messages.c',
  'legacy/up_conversion.c',
  'mqtt/packet.c', 'mqtt/record.c', 'mqtt/topic.c', 'mqtt/websocket.c', 'partitioner.c',
  'search/fold.c', 'search/json_scan.c', 'search/needle.c', 'search/where.c',
  include_directories: [root, protocol_include],
  dependencies: [base_dep, isal, lz4, zstd, snappy, zlib])
# Users include "messages/produce.h"; the headers are made before any of them is compiled.
protocol_dep = declare_dependency(link_with: protocol_lib, sources: message_headers,
  include_directories: [root, protocol_include],
  dependencies: [base_dep, isal, lz4, zstd, snappy, zlib])
