apiVersion: v2
name: imroute
description: A cluster of equal nodes that routes and stores messages for clients, MQTT devices and programs
type: application
# "make dist" fills in both versions.
version: 0.0.0-dev
appVersion: dev
