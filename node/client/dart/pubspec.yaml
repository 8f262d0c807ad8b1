name: imroute
description: The imroute client for Flutter and Dart, with messages, presence and stored conversations.
version: 0.11.0-dev
publish_to: none

environment:
  sdk: ^3.7.0
