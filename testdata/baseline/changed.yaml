# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
commands.txt:
  imctl node start --hook-401 VALUE: "`--hook-401` is removed"
  imctl cluster upgrade --groups VALUE: "`--groups` of `imctl cluster upgrade`"
config.txt:
  hook-401: "`--hook-401` is removed"
