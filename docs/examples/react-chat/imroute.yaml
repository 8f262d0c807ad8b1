cluster: chat
join: [127.0.0.1:7710, 127.0.0.1:7720, 127.0.0.1:7730]
allowed-origins: [http://127.0.0.1:7770]
webhook: http://127.0.0.1:7700/webhook
webhook-events: [kept]
message-webhook: http://127.0.0.1:7700/webhook
