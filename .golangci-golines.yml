# golines wraps long lines outside tests. It has a file of its own, because exclusions apply to all formatters.
version: "2"

formatters:
  enable: [golines]
  settings:
    golines:
      max-len: 120
      tab-len: 4
      reformat-tags: false
  exclusions:
    paths: [_test\.go$, ^test/, ^bin/]
