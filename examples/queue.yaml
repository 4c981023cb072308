groups:
  - name: cooks
    config:
      share.auto.offset.reset: earliest
      ottla.share.order: key
      ottla.share.filter: key != carol
