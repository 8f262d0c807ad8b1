# Intended breaks since the last release: see README.md. For example:
#
# commands.txt:
#   imctl node start --old VALUE: "`--old` is now `--new`"
