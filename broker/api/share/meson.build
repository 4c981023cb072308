share_sources = files('share_shard.c')
share_deps = []
