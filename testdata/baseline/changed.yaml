# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
commands.txt:
  imctl node start --client-tcp VALUE: "`--client-tcp` is removed"
config.txt:
  client-tcp: "`--client-tcp` is removed"
