# Intended breaks since the last release, each with words of its line in docs/changelog.md. See README.md.
