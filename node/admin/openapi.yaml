components:
  responses:
    BadRequest:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Bad Request
    Conflict:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Conflict
    Forbidden:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Forbidden
    Gone:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Gone
    Internal:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Internal Server Error
    NotFound:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Not Found
    Overloaded:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Too Many Requests
    Timeout:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Gateway Timeout
    TooLarge:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Request Entity Too Large
    Unauthorized:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Unauthorized
    Unavailable:
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/ErrorBody'
      description: Service Unavailable
  schemas:
    APIKey:
      description: APIKey is a new API key. Only this answer contains the key itself.
      properties:
        expired:
          type: boolean
        expires:
          description: 'none: the key never expires'
          type: string
        id:
          type: string
        key:
          type: string
        name:
          type: string
        scopes:
          items:
            description: A value of Scope, or one that a later release adds.
            type: string
            x-extensible-enum:
              - send
              - presence
              - groups
              - kick
              - assign
              - admin
              - read
              - metrics
              - tokens
              - history
              - trace
          type: array
        tenant:
          description: 'the key''s only tenant; none: all tenants'
          type: string
      required:
        - expired
        - id
        - key
        - name
        - scopes
      type: object
    APIKeyInfo:
      description: APIKeyInfo describes an API key without its secret.
      properties:
        expired:
          type: boolean
        expires:
          description: 'none: the key never expires'
          type: string
        id:
          type: string
        name:
          type: string
        scopes:
          items:
            description: A value of Scope, or one that a later release adds.
            type: string
            x-extensible-enum:
              - send
              - presence
              - groups
              - kick
              - assign
              - admin
              - read
              - metrics
              - tokens
              - history
              - trace
          type: array
        tenant:
          description: 'the key''s only tenant; none: all tenants'
          type: string
      required:
        - expired
        - id
        - name
        - scopes
      type: object
    APIKeyRequest:
      additionalProperties: false
      description: APIKeyRequest asks for an API key.
      properties:
        name:
          description: a label for people
          type: string
        scopes:
          description: send, presence, groups, kick, assign, read, metrics, tokens, history, trace, admin
          items:
            $ref: '#/components/schemas/Scope'
          type: array
        tenant:
          description: 'the key''s only tenant; none: all tenants'
          type: string
        ttl_seconds:
          description: '0: the key never expires'
          format: int64
          minimum: 0
          type: integer
      required:
        - scopes
      type: object
    APIKeyRevoked:
      description: APIKeyRevoked reports the end of an API key.
      properties:
        id:
          type: string
        revoked:
          type: boolean
        unconfirmed:
          description: Nodes that did not confirm in time that they refuse the key. They will refuse it once they reach the cluster.
          items:
            type: string
          type: array
      required:
        - id
        - revoked
        - unconfirmed
      type: object
    Access:
      description: Who may enter a group.
      enum:
        - open
        - members
        - default
      type: string
    Ack:
      description: The acknowledgement that a sender waits for.
      enum:
        - none
        - owner
        - client
      type: string
    AddressedPiece:
      additionalProperties: false
      description: AddressedPiece is an AppendRequest with the message that it is for.
      properties:
        append:
          $ref: '#/components/schemas/AppendRequest'
        from:
          description: the user who appends
          type: string
        kind:
          $ref: '#/components/schemas/ConversationKind'
          description: user or group
        seq:
          pattern: ^[0-9]+$
          type: string
        to:
          description: the other user, or the group
          type: string
      required:
        - append
        - from
        - kind
        - seq
        - to
      type: object
    AppendRequest:
      additionalProperties: false
      description: AppendRequest has a piece of a message that was sent open.
      properties:
        author:
          description: with which an exclusive message was won
          type: string
        data:
          allOf:
            - {}
          description: 'with end: replaces the message''s data'
        end:
          description: this is the last piece
          type: boolean
        incomplete:
          description: 'with end: the author has failed'
          type: boolean
        offset:
          description: 'bytes of the message before this piece, in UTF-8. What the message has already must be the same. Only a stop has no offset: it has nothing but "end"'
          format: int64
          minimum: 0
          type: integer
          x-go-type-skip-optional-pointer: true
          x-omitempty: false
        payload:
          description: text; without any, the call only keeps the message open, or ends it
          type: string
        payload_b64:
          description: in place of payload, for bytes
          type: string
      type: object
    AssignPolicy:
      description: How a node is chosen for a client.
      enum:
        - min-clients
        - round-robin
        - hash
      type: string
    AssignTransport:
      description: What a client wants to connect with.
      enum:
        - tcp
        - ws
        - mqtt
      type: string
    Assignment:
      description: Assignment names the node that a client should connect to.
      properties:
        addr:
          description: host:port
          type: string
        client:
          type: string
        clients:
          description: on that node, as last reported
          format: int64
          minimum: 0
          type: integer
        node:
          type: string
        policy:
          description: min-clients, round-robin or hash. A value of AssignPolicy, or one that a later release adds.
          type: string
          x-extensible-enum:
            - min-clients
            - round-robin
            - hash
        tenant:
          type: string
        transport:
          description: tcp, ws or mqtt. A value of AssignTransport, or one that a later release adds.
          type: string
          x-extensible-enum:
            - tcp
            - ws
            - mqtt
        url:
          description: for the SDKs and, with ws, for browsers
          type: string
      required:
        - addr
        - client
        - clients
        - node
        - policy
        - tenant
        - transport
        - url
      type: object
    Ban:
      description: Ban keeps a client out of the whole cluster. A ban of a user covers all devices of that user.
      properties:
        client:
          type: string
        connected:
          description: 'Only in the answer to a new ban: sessions whose node did not close them in time. They end when the node reaches the cluster, at the latest with its lease.'
          items:
            type: string
          type: array
        ended:
          description: 'Only in the answer to a new ban: the ids whose sessions it has ended.'
          items:
            type: string
          type: array
        ends:
          description: 'none: when it is lifted'
          type: string
        reason:
          type: string
        tenant:
          type: string
      required:
        - client
        - reason
        - tenant
      type: object
    BanRequest:
      additionalProperties: false
      description: BanRequest specifies for how long a client is banned, and why.
      properties:
        reason:
          description: for the client, at most 200 bytes
          type: string
        tenant:
          type: string
        ttl_seconds:
          description: '0: until the ban is lifted'
          format: int64
          minimum: 0
          type: integer
      type: object
    BlockList:
      description: BlockList names the users whom one user blocks.
      properties:
        blocked:
          description: sorted
          items:
            type: string
          type: array
        tenant:
          type: string
        user:
          type: string
      required:
        - blocked
        - tenant
        - user
      type: object
    Caller:
      description: Caller describes what the token or API key of a call may do.
      properties:
        key:
          description: 'id of the API key; empty: an operator, or development mode'
          type: string
        name:
          type: string
        scopes:
          items:
            description: A value of Scope, or one that a later release adds.
            type: string
            x-extensible-enum:
              - send
              - presence
              - groups
              - kick
              - assign
              - admin
              - read
              - metrics
              - tokens
              - history
              - trace
          type: array
        tenant:
          description: 'the key''s only tenant; none: all tenants'
          type: string
      required:
        - key
        - name
        - scopes
      type: object
    Change:
      description: Change is something that happened in a stored conversation.
      properties:
        at:
          description: number among all changes; it rises, with gaps
          pattern: ^[0-9]+$
          type: string
        count:
          description: users who have set the key after this change
          format: int64
          minimum: 0
          type: integer
        data:
          allOf:
            - {}
          description: of a room or a message
        from:
          description: 'the client or user that made the change; of a delete: a user of a direct conversation'
          type: string
        history:
          description: 'of a room: joined or all. A value of History, or one that a later release adds.'
          type: string
          x-extensible-enum:
            - joined
            - all
        id:
          description: of a message, as recipients see it
          type: string
        imported:
          description: the message was imported, and time is its original one
          type: boolean
        incomplete:
          description: 'of an end: the author fell silent or failed'
          type: boolean
        key:
          description: of a reaction
          type: string
        kind:
          description: user or group. A value of ConversationKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - user
            - group
        muted:
          description: of a prefer
          type: boolean
        open:
          description: 'the message was sent open: an end follows with its whole text'
          type: boolean
        own_data:
          description: of a prefer
          type: string
        payload:
          description: text
          type: string
        payload_b64:
          description: in place of payload, if that is no text
          type: string
        recalled:
          description: the message has been recalled since, and has no payload
          type: boolean
        refs:
          description: messages that this one forwards
          items:
            $ref: '#/components/schemas/MessageRef'
          type: array
        seq:
          description: number of the message in its conversation
          pattern: ^[0-9]+$
          type: string
        stopped:
          description: 'of an end: the message was stopped'
          type: boolean
        tenant:
          type: string
        time:
          format: date-time
          type: string
        to:
          description: the other user, or the group
          type: string
        type:
          description: message, recall, edit, react, unreact, data, end, stalled, restart, prefer, read, join, leave, room, room_deleted, delete (all messages up to seq), or erase (the user in from was deleted, and with them the messages of a direct conversation up to seq). Ignore other types. A value of ChangeType, or one that a later release adds.
          type: string
          x-extensible-enum:
            - message
            - recall
            - read
            - join
            - leave
            - delete
            - erase
            - edit
            - react
            - unreact
            - end
            - room
            - room_deleted
            - prefer
            - gap
      required:
        - at
        - kind
        - tenant
        - time
        - to
        - type
      type: object
    ChangePage:
      description: ChangePage is a part of the feed of stored changes, in their order.
      properties:
        changes:
          items:
            $ref: '#/components/schemas/Change'
          type: array
        more:
          description: the next request need not wait; this page may be empty nevertheless
          type: boolean
        next:
          description: pass it as since in the next request, once the changes are processed
          pattern: ^[0-9]+$
          type: string
      required:
        - changes
        - more
        - next
      type: object
    ChangeType:
      description: What happened in a stored conversation.
      enum:
        - message
        - recall
        - read
        - join
        - leave
        - delete
        - erase
        - edit
        - react
        - unreact
        - end
        - room
        - room_deleted
        - prefer
        - gap
      type: string
    CheckRequest:
      additionalProperties: false
      description: CheckRequest asks for a comparison of sessions and table.
      properties:
        fix:
          description: repair the differences
          type: boolean
      type: object
    CheckResult:
      description: CheckResult compares the sessions of every node that is up with its rows in the table.
      properties:
        clean:
          description: every node answered, and no difference is left
          type: boolean
        nodes:
          items:
            $ref: '#/components/schemas/NodeCheck'
          type: array
      required:
        - clean
        - nodes
      type: object
    ClientToken:
      description: ClientToken lets a client log in.
      properties:
        client:
          type: string
        expires:
          format: date-time
          type: string
        tenant:
          type: string
        token:
          type: string
      required:
        - client
        - expires
        - tenant
        - token
      type: object
    ClientTokenRequest:
      additionalProperties: false
      description: ClientTokenRequest asks for a login token. Patterns look like user:* and group:room-*.
      properties:
        client:
          type: string
        join:
          description: 'allowed groups; none: the node decides'
          items:
            type: string
          type: array
          x-nullable: true
        send:
          description: 'allowed recipients; none: the node decides'
          items:
            type: string
          type: array
          x-nullable: true
        server:
          description: The token is for a server of your own. It may hold other ids, have a reserved name, and join groups without a grant. An API key needs the scope admin for it.
          type: boolean
        tenant:
          type: string
        ttl_seconds:
          description: '0: an hour'
          format: int64
          minimum: 0
          type: integer
        watch:
          description: 'whose presence the client may watch; none: the node decides'
          items:
            type: string
          type: array
          x-nullable: true
      required:
        - client
      type: object
    ClusterChoice:
      description: ClusterChoice is the result of choosing between two clusters with one name and secret.
      properties:
        missed:
          description: Missed names the nodes that did not answer. Retry the call at each of them once it runs.
          items:
            type: string
          type: array
      type: object
    ClusterHealth:
      description: The state of the cluster.
      enum:
        - ok
        - degraded
        - electing
        - no_quorum
      type: string
    ClusterStatus:
      description: ClusterStatus is the state of the cluster as the queried node knows it. The node answers without a quorum as well.
      properties:
        applied_index:
          pattern: ^[0-9]+$
          type: string
        cluster_id:
          type: string
        feature_level:
          description: agreed by the cluster
          format: int64
          minimum: 0
          type: integer
        generation:
          description: rises when the cluster is recovered from the loss of a majority, or restored
          minimum: 0
          type: integer
        health:
          description: ok, degraded, electing or no_quorum. A value of ClusterHealth, or one that a later release adds.
          type: string
          x-extensible-enum:
            - ok
            - degraded
            - electing
            - no_quorum
        held_back_by:
          description: nodes that keep the possible level down
          items:
            type: string
          type: array
        hints:
          description: advice about settings; it does not degrade the health
          items:
            type: string
          type: array
        leader:
          description: 'name; empty: none is known'
          type: string
        may_fail:
          description: how many more nodes, whichever they are, the quorum survives
          format: int64
          minimum: 0
          type: integer
        node:
          description: the node that answers
          type: string
        nodes_down:
          description: or unreachable while there is no leader
          format: int64
          minimum: 0
          type: integer
        nodes_up:
          format: int64
          minimum: 0
          type: integer
        possible_level:
          description: 'known to every node that is up; 0: unknown'
          format: int64
          minimum: 0
          type: integer
        problems:
          description: each with what to do
          items:
            type: string
          type: array
        protections:
          description: the flags without which a node admits no client, and the kinds and holders whose ids only servers may have
          items:
            type: string
          type: array
        quorum:
          description: how many voters must agree
          format: int64
          minimum: 0
          type: integer
        routes:
          format: int64
          minimum: 0
          type: integer
        settings:
          $ref: '#/components/schemas/Settings'
        term:
          pattern: ^[0-9]+$
          type: string
        voters:
          format: int64
          minimum: 0
          type: integer
        work_problems:
          description: how many of the problems are about stored messages that fail, and not about the cluster itself
          format: int64
          minimum: 0
          type: integer
        zone_may_fail:
          description: there are zones, and any one of them may fail
          type: boolean
        zones:
          description: by name; none without a quorum, or if no node has a zone
          items:
            $ref: '#/components/schemas/Zone'
          type: array
      required:
        - applied_index
        - cluster_id
        - feature_level
        - generation
        - health
        - held_back_by
        - leader
        - may_fail
        - node
        - nodes_down
        - nodes_up
        - possible_level
        - problems
        - quorum
        - routes
        - settings
        - term
        - voters
      type: object
    CodeName:
      description: The name of a result, or of the reason why a session ended.
      enum:
        - none
        - delivered
        - offline
        - unavailable
        - timeout
        - unknown
        - overloaded
        - too_large
        - bad_request
        - out_of_order
        - forbidden
        - accepted
        - not_owner
        - rate_limited
        - stored
        - gone
        - full
        - not_author
        - stopped
        - joined
        - left
        - group_closed
        - version_mismatch
        - bye
        - replaced
        - superseded
        - kicked
        - idle_timeout
        - draining
        - lease_lost
        - bad_token
        - token_expired
        - slow_reader
        - protocol_error
        - busy
        - already_online
        - login_timeout
        - bad_version
        - shutting_down
        - connection_lost
        - no_quorum
        - ok
        - not_leader
        - not_member
        - bad_incarnation
        - not_ready
        - refused
        - internal
      type: string
    Consistency:
      description: How current an answer is.
      enum:
        - linearizable
        - local
      type: string
    Conversation:
      description: Conversation is the state of a stored conversation for one of its users.
      properties:
        data:
          allOf:
            - {}
          description: 'of a group: the application''s, such as a title and a picture'
        deleted:
          description: 'with since: the messages up to this number were deleted meanwhile'
          pattern: ^[0-9]+$
          type: string
        erased:
          description: 'with since: one of the two users was deleted, so remove the conversation from lists'
          type: boolean
        kind:
          description: user or group. A value of ConversationKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - user
            - group
        last:
          description: number of the last message
          pattern: ^[0-9]+$
          type: string
        left:
          description: 'with since: the user has left this group, and the numbers are 0'
          type: boolean
        muted:
          description: the user gets no pushes for it
          type: boolean
        own_data:
          description: the user's own data for it
          type: string
        read:
          description: the user has read up to here
          pattern: ^[0-9]+$
          type: string
        seen:
          description: the other user has read up to here
          pattern: ^[0-9]+$
          type: string
        unread:
          description: messages of others after read; at most 1000
          format: int64
          minimum: 0
          type: integer
        with:
          description: the other user, or the group
          type: string
      required:
        - kind
        - last
        - read
        - seen
        - unread
        - with
      type: object
    ConversationKind:
      description: Whom a conversation is with.
      enum:
        - user
        - group
      type: string
    ConversationList:
      description: ConversationList is what changed for a user.
      properties:
        at:
          description: pass it as since, to receive only later changes
          pattern: ^[0-9]+$
          type: string
        conversations:
          items:
            $ref: '#/components/schemas/Conversation'
          type: array
        reset:
          description: 'since is void, because the store was wiped, restored or recovered: ask again without it'
          type: boolean
        tenant:
          type: string
        user:
          type: string
      required:
        - at
        - conversations
        - tenant
        - user
      type: object
    DataRequest:
      additionalProperties: false
      description: DataRequest has the new data of a stored message.
      properties:
        author:
          description: needed while an exclusive message is open
          type: string
        data:
          allOf:
            - {}
          description: any JSON of up to 4096 bytes; null removes it
      required:
        - data
      type: object
    DeletedID:
      description: DeletedID reports what the deletion of an id has removed.
      properties:
        client:
          type: string
        jobs:
          format: int64
          minimum: 0
          type: integer
        schedules:
          format: int64
          minimum: 0
          type: integer
        state:
          type: boolean
      required:
        - client
        - jobs
        - schedules
        - state
      type: object
    Detail:
      description: Detail is the internal state of one node.
      properties:
        boot:
          description: counts the starts of the node
          pattern: ^[0-9]+$
          type: string
        client_urls:
          description: 'what clients dial: one for each transport that the node advertises'
          items:
            type: string
          type: array
        clients:
          description: logged in
          format: int64
          minimum: 0
          type: integer
        clock_ms:
          description: its clock's time, in milliseconds since 1970
          pattern: ^[0-9]+$
          type: string
        commit_index:
          pattern: ^[0-9]+$
          type: string
        dev:
          description: the node runs in development mode
          type: boolean
        free_disk_bytes:
          pattern: ^[0-9]+$
          type: string
        fsync_p99_us:
          format: int64
          minimum: 0
          type: integer
        goroutines:
          format: int64
          minimum: 0
          type: integer
        heap_bytes:
          pattern: ^[0-9]+$
          type: string
        hints:
          description: advice about its settings
          items:
            type: string
          type: array
        holders:
          description: the 20 connections with the most slots, in that order
          items:
            $ref: '#/components/schemas/HolderSlots'
          type: array
        last_backup:
          description: when the cluster's last automatic backup began; only from nodes with --backup-to
          format: date-time
          type: string
        last_log_index:
          pattern: ^[0-9]+$
          type: string
        lease_left_ms:
          description: 'negative: time since the lease ended'
          type: integer
        links:
          description: to PeersUp
          items:
            $ref: '#/components/schemas/Link'
          type: array
        logins:
          pattern: ^[0-9]+$
          type: string
        peers_down:
          description: members without one
          items:
            type: string
          type: array
        peers_up:
          description: members with a data connection to the node
          items:
            type: string
          type: array
        problems:
          description: that only this node knows, each with its remedy
          items:
            type: string
          type: array
        raft_state:
          description: follower, candidate, leader or shutdown. A value of RaftState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - follower
            - candidate
            - leader
            - shutdown
        routes:
          description: live rows of its table
          format: int64
          minimum: 0
          type: integer
        sends:
          pattern: ^[0-9]+$
          type: string
        slots:
          description: that its connections carry, including those that log in or end
          format: int64
          minimum: 0
          type: integer
        snapshot_index:
          pattern: ^[0-9]+$
          type: string
        store_bytes:
          pattern: ^[0-9]+$
          type: string
        term:
          pattern: ^[0-9]+$
          type: string
        unset_flags:
          description: UnsetFlags names the protective flags that are off by default and that the node lacks, such as backup-to.
          items:
            type: string
          type: array
        uptime_seconds:
          format: int64
          minimum: 0
          type: integer
        webhooks:
          description: those that it has
          items:
            $ref: '#/components/schemas/Webhook'
          type: array
      required:
        - boot
        - clients
        - clock_ms
        - commit_index
        - free_disk_bytes
        - fsync_p99_us
        - goroutines
        - heap_bytes
        - last_log_index
        - lease_left_ms
        - links
        - logins
        - peers_down
        - peers_up
        - problems
        - raft_state
        - routes
        - sends
        - snapshot_index
        - store_bytes
        - term
        - uptime_seconds
      type: object
    Difference:
      description: Difference is one client about which the table and a node do not agree.
      properties:
        client:
          type: string
        epoch:
          pattern: ^[0-9]+$
          type: string
        kind:
          description: row_without_session or session_without_row. A value of DifferenceKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - row_without_session
            - session_without_row
        repaired:
          type: boolean
        tenant:
          type: string
      required:
        - client
        - epoch
        - kind
        - repaired
        - tenant
      type: object
    DifferenceKind:
      description: How sessions differ from the table.
      enum:
        - row_without_session
        - session_without_row
      type: string
    DiscardedSchedules:
      description: DiscardedSchedules reports what a discard has done.
      properties:
        count:
          format: int64
          minimum: 0
          type: integer
      required:
        - count
      type: object
    Done:
      description: done is the answer of calls without a result.
      properties:
        deleted:
          description: 'only of a deletion by a filter: how many it has deleted'
          format: int64
          minimum: 0
          type: integer
      type: object
    DrainRequest:
      additionalProperties: false
      description: DrainRequest asks a node to move its clients away, or to stop doing so.
      properties:
        cancel:
          type: boolean
        within_ms:
          description: 'the time over which the node releases the ids of Go programs; default: its drain-timeout, or else a minute'
          format: int64
          minimum: 0
          type: integer
      type: object
    DuplicateLogin:
      description: What a second login with the same id does.
      enum:
        - replace
        - reject
      type: string
    EditRequest:
      additionalProperties: false
      description: EditRequest has the new text of a stored message.
      properties:
        if_version:
          description: the version of the message as you have read it; if its text has changed since, the edit gets 409
          pattern: ^[0-9]+$
          type: string
        payload:
          description: text
          type: string
        payload_b64:
          description: in place of payload, for bytes
          type: string
      type: object
    ErrorBody:
      description: ErrorBody is an Error as JSON.
      properties:
        error:
          properties:
            code:
              minimum: 0
              type: integer
            hint:
              type: string
            message:
              type: string
            reason:
              description: A value of ErrorReason, or one that a later release adds.
              type: string
              x-extensible-enum:
                - bad_request
                - unauthorized
                - forbidden
                - not_found
                - method_not_allowed
                - conflict
                - too_large
                - overloaded
                - internal
                - unavailable
                - timeout
                - version_mismatch
                - position_void
                - position_expired
                - not_author
                - stopped
          required:
            - code
            - message
            - reason
          type: object
      required:
        - error
      type: object
    ErrorReason:
      description: The kind of an error.
      enum:
        - bad_request
        - unauthorized
        - forbidden
        - not_found
        - method_not_allowed
        - conflict
        - too_large
        - overloaded
        - internal
        - unavailable
        - timeout
        - version_mismatch
        - position_void
        - position_expired
        - not_author
        - stopped
      type: string
    ExportLine:
      description: ExportLine is one line of all that is stored of a user. Its type says which fields it has.
      properties:
        after:
          description: a membership covers the messages after this one
          pattern: ^[0-9]+$
          type: string
        ban:
          $ref: '#/components/schemas/Ban'
        client:
          description: whose MQTT session or state it is
          type: string
        conversation:
          $ref: '#/components/schemas/Conversation'
        filter:
          description: of a subscription
          type: string
        kind:
          description: user or group. A value of ConversationKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - user
            - group
        last_seen:
          format: date-time
          type: string
        left:
          description: it has ended
          type: boolean
        message:
          $ref: '#/components/schemas/StoredMessage'
        mqtt:
          $ref: '#/components/schemas/RetainedMessage'
          description: any MQTT message
        muted:
          description: the user may not write to the group
          type: boolean
        qos:
          description: of a subscription
          format: int64
          minimum: 0
          type: integer
        reason:
          description: why the export has failed
          type: string
        state_b64:
          description: what a Go program has saved for the client, in base64
          type: string
        tenant:
          type: string
        type:
          description: A value of ExportType, or one that a later release adds.
          type: string
          x-extensible-enum:
            - user
            - state
            - block
            - ban
            - group_rule
            - conversation
            - membership
            - message
            - scheduled
            - job
            - mqtt_session
            - mqtt_subscription
            - mqtt_will
            - mqtt_queued
            - mqtt_published
            - end
            - error
        until:
          description: up to this one, if it has ended
          pattern: ^[0-9]+$
          type: string
        user:
          type: string
        with:
          description: the other user, or the group
          type: string
        writer:
          description: the user may write its announcements
          type: boolean
      required:
        - type
      type: object
    ExportType:
      description: What a line of an export is.
      enum:
        - user
        - state
        - block
        - ban
        - group_rule
        - conversation
        - membership
        - message
        - scheduled
        - job
        - mqtt_session
        - mqtt_subscription
        - mqtt_will
        - mqtt_queued
        - mqtt_published
        - end
        - error
      type: string
    FailedCount:
      description: FailedCount reports what a retry or a discard has done.
      properties:
        count:
          format: int64
          minimum: 0
          type: integer
        deleted:
          description: messages that cannot be retried, because they have been recalled or deleted; they stay until they are discarded
          format: int64
          minimum: 0
          type: integer
      required:
        - count
      type: object
    FailedMessage:
      description: FailedMessage is a stored message that an id has set aside, or is still failing at.
      properties:
        at:
          description: names the message among those of the id
          pattern: ^[0-9]+$
          type: string
        attempts:
          format: int64
          minimum: 0
          type: integer
        client:
          description: the id that has failed
          type: string
        conversation:
          $ref: '#/components/schemas/MessageRef'
          description: as the id sees it; absent for a job that is no chat message
        error:
          description: of the last attempt
          type: string
        next_attempt:
          description: of a message that is being retried
          format: date-time
          type: string
        state:
          description: set_aside, retrying or blocked. A value of FailedState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - set_aside
            - retrying
            - blocked
        time:
          description: when it was set aside
          format: date-time
          type: string
      required:
        - at
        - attempts
        - client
        - error
        - state
      type: object
    FailedMessages:
      description: FailedMessages is a page of the messages that are set aside, and then of those that are still failing. Each part is sorted by id, with the oldest of an id first.
      properties:
        messages:
          items:
            $ref: '#/components/schemas/FailedMessage'
          type: array
        next:
          description: 'the cursor of the next page; absent: this is the last one'
          type: string
      required:
        - messages
      type: object
    FailedSelection:
      additionalProperties: false
      description: 'FailedSelection names failed messages: those of one id, or of all ids with a prefix.'
      properties:
        at:
          description: 'with client: only this message'
          pattern: ^[0-9]+$
          type: string
        client:
          type: string
        prefix:
          description: 'in place of client; empty: all ids'
          type: string
        tenant:
          type: string
      type: object
    FailedState:
      description: Whether a failed message will be tried again.
      enum:
        - set_aside
        - retrying
        - blocked
      type: string
    FeedCursor:
      description: FeedCursor is a position of the feed that the cluster keeps under a name.
      properties:
        position:
          description: a next or an at of the feed; absent if none is saved
          pattern: ^[0-9]+$
          type: string
      type: object
    FilterPage:
      description: FilterPage is a part of a tenant's MQTT subscriptions, ordered by the position of their wildcards. Subscriptions that name a group are in the list of groups instead.
      properties:
        errors:
          description: nodes that did not answer; not counted
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        filters:
          items:
            $ref: '#/components/schemas/FilterRow'
          type: array
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
      required:
        - errors
        - filters
        - next
      type: object
    FilterRow:
      description: FilterRow is a filter or a shared subscription that connected clients have.
      properties:
        filter:
          description: 'a long part appears as # and its hash'
          type: string
        nodes:
          description: with subscribers, or with subscribers a moment ago
          items:
            type: string
          type: array
        persistent:
          description: the row has the members of a shared subscription that get its messages from the store
          type: boolean
        subscribers:
          format: int64
          minimum: 0
          type: integer
        tenant:
          type: string
      required:
        - filter
        - nodes
        - persistent
        - subscribers
        - tenant
      type: object
    FriendsHookAnswer:
      additionalProperties: false
      description: FriendsHookAnswer names the friends of a client.
      properties:
        friends:
          description: client ids
          items:
            type: string
          type: array
      required:
        - friends
      type: object
    FriendsHookRequest:
      description: FriendsHookRequest asks for the friends of a client.
      properties:
        friends_of:
          $ref: '#/components/schemas/FriendsOf'
      required:
        - friends_of
      type: object
    FriendsOf:
      description: FriendsOf names a client. Its node is empty.
      properties:
        client:
          type: string
        node:
          description: that the client connects to
          type: string
        tenant:
          type: string
        user:
          description: Client without its device
          type: string
      required:
        - client
        - node
        - tenant
        - user
      type: object
    GiveUpOffer:
      description: GiveUpOffer identifies a period in which a cluster stores nothing, because it is about to be given up.
      properties:
        id:
          description: ID is 0 if the cluster has already stopped serving.
          pattern: ^[0-9]+$
          type: string
      type: object
    GroupChange:
      additionalProperties: false
      description: GroupChange changes the settings of a group. Those that are left out stay as they are.
      properties:
        access:
          $ref: '#/components/schemas/Access'
          description: open, members or default
        announcements:
          description: 'true: only the writers and back ends may send'
          type: boolean
        data:
          allOf:
            - {}
          description: any JSON value of up to 4 KiB, which replaces the former; null removes it
        history:
          $ref: '#/components/schemas/History'
          description: 'all: members also read the messages sent before they joined; joined: later members do not'
        tenant:
          type: string
      type: object
    GroupCloseRequest:
      additionalProperties: false
      description: GroupCloseRequest has the text for the members of a closed group.
      properties:
        reason:
          type: string
        tenant:
          type: string
      type: object
    GroupClosed:
      description: GroupClosed reports how many members were removed.
      properties:
        count:
          format: int64
          minimum: 0
          type: integer
        errors:
          description: nodes that did not answer; their members are still there
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        group:
          type: string
        tenant:
          type: string
      required:
        - count
        - errors
        - group
        - tenant
      type: object
    GroupDefault:
      description: GroupDefault is the access to a tenant's groups that have no setting of their own.
      properties:
        access:
          description: open or members; "default" removes the setting. A value of Access, or one that a later release adds.
          type: string
          x-extensible-enum:
            - open
            - members
            - default
        tenant:
          description: 'empty: the default tenant; "*": each tenant that has no default of its own'
          type: string
      required:
        - access
        - tenant
      type: object
    GroupDefaults:
      description: GroupDefaults has the access to groups that have no setting of their own.
      properties:
        access:
          description: 'for the cluster: open or members. A value of Access, or one that a later release adds.'
          type: string
          x-extensible-enum:
            - open
            - members
            - default
        grants:
          description: 'the cluster has no default: see the settings of a group'
          type: boolean
        tenants:
          description: those with a default of their own, by name
          items:
            $ref: '#/components/schemas/GroupDefault'
          type: array
      required:
        - access
        - tenants
      type: object
    GroupMember:
      description: GroupMember is one session in a group, or a persistent member.
      properties:
        client:
          type: string
        node:
          description: empty for a persistent member
          type: string
        read:
          description: 'of a persistent member: the user has read up to this message, or has joined after it'
          pattern: ^[0-9]+$
          type: string
        self_made:
          description: 'of a persistent member: the user has joined by itself, so the membership counts only while the user has a grant'
          type: boolean
      required:
        - client
        - node
      type: object
    GroupMembers:
      description: GroupMembers is a part of a group's members, by client id.
      properties:
        count:
          description: of all members, not of this page. After the first page, it may be up to 10 s old
          format: int64
          minimum: 0
          type: integer
        errors:
          description: nodes that did not answer; their members are missing
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        group:
          type: string
        members:
          items:
            $ref: '#/components/schemas/GroupMember'
          type: array
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
        tenant:
          type: string
      required:
        - count
        - errors
        - group
        - members
        - next
        - tenant
      type: object
    GroupPage:
      description: GroupPage is a part of a tenant's groups, by name.
      properties:
        errors:
          description: nodes that did not answer; their members are not counted
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        groups:
          items:
            $ref: '#/components/schemas/GroupRow'
          type: array
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
      required:
        - errors
        - groups
        - next
      type: object
    GroupRow:
      description: GroupRow is one group.
      properties:
        group:
          type: string
        lasting:
          description: 'with all: the persistent members, online or not'
          format: int64
          minimum: 0
          type: integer
        members:
          format: int64
          minimum: 0
          type: integer
        nodes:
          description: with members, or with members a moment ago
          items:
            type: string
          type: array
        tenant:
          type: string
      required:
        - group
        - members
        - nodes
        - tenant
      type: object
    GroupSettings:
      description: GroupSettings describes who has access to a group, who may write there, and what the store keeps about it.
      properties:
        access:
          description: open or members. A value of Access, or one that a later release adds.
          type: string
          x-extensible-enum:
            - open
            - members
            - default
        announcements:
          description: only the writers and back ends may send
          type: boolean
        data:
          allOf:
            - {}
          description: the application's, such as a title and a picture
        grants:
          description: 'no setting applies: beside members, the group admits servers and whom a token, the join hook or an ACL file allows'
          type: boolean
        group:
          type: string
        history:
          description: joined or all. It is absent, and data too, if the store did not answer. A value of History, or one that a later release adds.
          type: string
          x-extensible-enum:
            - joined
            - all
        inherited:
          description: the access is the default of the tenant or the cluster
          type: boolean
        muted:
          description: users who may not send, by name
          items:
            type: string
          type: array
        tenant:
          type: string
        writers:
          description: users who may send announcements, by name
          items:
            type: string
          type: array
      required:
        - access
        - announcements
        - group
        - inherited
        - muted
        - writers
      type: object
    Health:
      description: Health is the answer of every running node, also to callers without a token.
      properties:
        cluster:
          description: id of the node's cluster
          type: string
        ok:
          type: boolean
      required:
        - cluster
        - ok
      type: object
    History:
      description: Which messages the members of a group can read.
      enum:
        - joined
        - all
      type: string
    Holder:
      description: Holder names a connection that carries slots.
      properties:
        client:
          type: string
        tenant:
          type: string
      required:
        - client
        - tenant
      type: object
    HolderSlots:
      description: HolderSlots is a connection that carries slots, and their number.
      properties:
        addr:
          type: string
        holder:
          $ref: '#/components/schemas/Holder'
        slots:
          format: int64
          minimum: 0
          type: integer
      required:
        - addr
        - holder
        - slots
      type: object
    HookRefusal:
      description: HookRefusal says why the back end refuses.
      properties:
        error:
          description: for the client, which gets up to 200 bytes of it
          type: string
      type: object
    ImportRequest:
      additionalProperties: false
      description: ImportRequest has messages from another system.
      properties:
        messages:
          description: the oldest first; at most 1000
          items:
            $ref: '#/components/schemas/ImportedMessage'
          type: array
        tenant:
          type: string
      required:
        - messages
      type: object
    ImportResult:
      description: ImportResult reports where the messages of an ImportRequest are.
      properties:
        messages:
          description: in the order of the request
          items:
            $ref: '#/components/schemas/ImportedAs'
          type: array
      required:
        - messages
      type: object
    ImportedAs:
      description: ImportedAs is the place of an imported message.
      properties:
        seq:
          description: 'in its conversation; 0: it was imported before, and has been deleted'
          pattern: ^[0-9]+$
          type: string
      required:
        - seq
      type: object
    ImportedMessage:
      additionalProperties: false
      description: ImportedMessage is a message that was sent in another system.
      properties:
        from:
          description: its author
          type: string
        key:
          description: names it among the messages of its author, so that a retry stores nothing
          type: string
        kind:
          $ref: '#/components/schemas/ConversationKind'
          description: user or group
        payload:
          description: text
          type: string
        payload_b64:
          description: in place of payload, for bytes
          type: string
        time:
          description: when it was sent
          format: date-time
          type: string
        to:
          type: string
      required:
        - from
        - key
        - kind
        - time
        - to
      type: object
    Incident:
      description: Incident is the end of a client's session, or something that a node has refused the client.
      properties:
        addr:
          description: of the client, for a session or a login
          type: string
        at:
          format: date-time
          type: string
        client:
          description: the id, or one of the user's devices; a refused login may only have claimed it
          type: string
        code:
          minimum: 0
          type: integer
        holder:
          $ref: '#/components/schemas/Holder'
          description: of a slot, for a session or a login
        node:
          type: string
        reason:
          description: the name of the code. A value of CodeName, or one that a later release adds.
          type: string
          x-extensible-enum:
            - none
            - delivered
            - offline
            - unavailable
            - timeout
            - unknown
            - overloaded
            - too_large
            - bad_request
            - out_of_order
            - forbidden
            - accepted
            - not_owner
            - rate_limited
            - stored
            - gone
            - full
            - not_author
            - stopped
            - joined
            - left
            - group_closed
            - version_mismatch
            - bye
            - replaced
            - superseded
            - kicked
            - idle_timeout
            - draining
            - lease_lost
            - bad_token
            - token_expired
            - slow_reader
            - protocol_error
            - busy
            - already_online
            - login_timeout
            - bad_version
            - shutting_down
            - connection_lost
            - no_quorum
            - ok
            - not_leader
            - not_member
            - bad_incarnation
            - not_ready
            - refused
            - internal
        text:
          description: explanation for people
          type: string
        to:
          description: the topic, filter or recipient, if known
          type: string
        what:
          description: 'session (has ended), or what was refused: login, message, will, subscription, request or delivery. A value of IncidentKind, or one that a later release adds.'
          type: string
          x-extensible-enum:
            - session
            - login
            - message
            - will
            - subscription
            - request
            - delivery
      required:
        - at
        - client
        - code
        - node
        - reason
        - what
      type: object
    IncidentKind:
      description: What ended or was refused.
      enum:
        - session
        - login
        - message
        - will
        - subscription
        - request
        - delivery
      type: string
    Job:
      description: Job is a stored message that an id has yet to finish, or has set aside.
      properties:
        at:
          description: names the job among those of the id
          pattern: ^[0-9]+$
          type: string
        attempts:
          description: so far, once one of them has failed
          format: int64
          minimum: 0
          type: integer
        client:
          description: the id that is to handle it
          type: string
        conversation:
          $ref: '#/components/schemas/MessageRef'
          description: as the id sees it; absent for a job that is no chat message
        deleted:
          description: the message was recalled or deleted, or was committed before its handler failed. It has no payload, and cannot run again
          type: boolean
        error:
          description: of the last attempt
          type: string
        from:
          description: its sender
          type: string
        key_hash:
          description: of a job that was sent with a key. The store does not keep the key's text, but a listing can find the job by it
          type: string
        next_attempt:
          description: of a job that is being retried
          format: date-time
          type: string
        payload:
          description: if it is UTF-8
          type: string
        payload_b64:
          description: otherwise
          type: string
        retried:
          description: an operator has retried it after it was set aside
          type: boolean
        schedule:
          description: the key under which it was scheduled
          type: string
        sent:
          description: when it was stored, or became due
          format: date-time
          type: string
        set_aside:
          description: when that happened
          format: date-time
          type: string
        state:
          description: waiting, retrying, blocked or set_aside. A value of JobState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - set_aside
            - retrying
            - blocked
            - waiting
      required:
        - at
        - client
        - state
      type: object
    JobFilter:
      description: Which jobs a call is about.
      enum:
        - all
        - waiting
        - failing
        - set_aside
        - failed
      type: string
    JobSelection:
      additionalProperties: false
      description: JobSelection names jobs by one of client, prefix and kind.
      properties:
        as_of:
          description: 'from a list of jobs; absent: the beginning of the call. Jobs that were stored later are spared. So are those that have failed or were set aside later, except in a discard with the state all or waiting'
          type: string
        at:
          description: 'with client: only this job'
          pattern: ^[0-9]+$
          type: string
        client:
          type: string
        kind:
          description: the pattern of a recorded kind, without the ids of longer kinds
          type: string
        prefix:
          description: 'the beginning of the ids; empty: all ids'
          type: string
        state:
          $ref: '#/components/schemas/JobFilter'
          description: all, waiting (including failing), failing, set_aside, or failed (failing and set_aside). A discard needs state or at
        tenant:
          type: string
      type: object
    JobState:
      description: Whether a job has failed, and will be tried again.
      enum:
        - set_aside
        - retrying
        - blocked
        - waiting
      type: string
    Jobs:
      description: Jobs is a page of the jobs that are set aside, then of those that are failing, and then of the others. Each part is sorted by id, with the oldest of an id first. A page ends early after about 1 MiB of payloads.
      properties:
        as_of:
          description: names the moment of this listing, for a retry or a discard
          type: string
        jobs:
          items:
            $ref: '#/components/schemas/Job'
          type: array
        next:
          description: 'the cursor of the next page; absent: this is the last one'
          type: string
      required:
        - as_of
        - jobs
      type: object
    JoinHookAnswer:
      additionalProperties: false
      description: JoinHookAnswer allows a join.
      properties:
        grant_matching:
          description: the filter also grants every room that it matches
          type: boolean
      type: object
    JoinHookRequest:
      description: JoinHookRequest asks whether a client may join a group.
      properties:
        join:
          $ref: '#/components/schemas/PendingJoin'
      required:
        - join
      type: object
    JoinToken:
      description: JoinToken lets a node join. Only this answer contains the token.
      properties:
        expires:
          format: date-time
          type: string
        id:
          type: string
        token:
          type: string
      required:
        - expires
        - id
        - token
      type: object
    JoinTokenInfo:
      description: JoinTokenInfo describes a join token without its secret.
      properties:
        expired:
          type: boolean
        expires:
          format: date-time
          type: string
        id:
          type: string
        name:
          description: 'that a node must have to join; empty: any'
          type: string
        non_voter:
          description: a node that joins with it never votes
          type: boolean
        uses:
          description: how many more nodes may join with it
          format: int64
          minimum: 0
          type: integer
      required:
        - expired
        - expires
        - id
        - name
        - non_voter
        - uses
      type: object
    JoinTokenRequest:
      additionalProperties: false
      description: JoinTokenRequest asks for a join token.
      properties:
        name:
          description: 'that the node must have; empty: any'
          type: string
        non_voter:
          description: the node never votes
          type: boolean
        ttl_seconds:
          description: '0: an hour'
          format: int64
          minimum: 0
          type: integer
        uses:
          description: 'how many nodes may join with it; 0: one'
          format: int64
          minimum: 0
          type: integer
      type: object
    KeyedMessage:
      additionalProperties: false
      description: KeyedMessage names a direct message that was stored over HTTP with a key. The fields are those of its SendRequest.
      properties:
        from:
          type: string
        key:
          type: string
        tenant:
          type: string
        to:
          type: string
      required:
        - key
        - to
      type: object
    KickRequest:
      additionalProperties: false
      description: KickRequest has the text for a kicked client.
      properties:
        reason:
          type: string
        tenant:
          type: string
      type: object
    KickResult:
      description: KickResult names the session that was closed. Of a user's sessions it names the one with the user's own id, or else the newest.
      properties:
        client:
          type: string
        count:
          description: sessions that were closed
          format: int64
          minimum: 0
          type: integer
        epoch:
          pattern: ^[0-9]+$
          type: string
        node:
          type: string
        tenant:
          type: string
      required:
        - client
        - epoch
        - node
        - tenant
      type: object
    Kind:
      description: Kind is a pattern of ids that a program has declared as its own. The cluster keeps it while the program is down.
      properties:
        instances:
          description: that declare the kind at the moment
          format: int64
          minimum: 0
          type: integer
        open_ids:
          description: 'in a listing: the ids that are held at the moment'
          format: int64
          minimum: 0
          type: integer
        pattern:
          description: the beginning of the ids and a star
          type: string
        public:
          description: every client may send to the ids; otherwise only servers, back ends, and clients whose token or ACL names them
          type: boolean
        self_held:
          description: the program takes the ids itself; otherwise they start on demand
          type: boolean
        totals:
          $ref: '#/components/schemas/KindTotals'
          description: in a listing, unless that has totals_error
      required:
        - instances
        - open_ids
        - pattern
        - public
        - self_held
      type: object
    KindTotals:
      description: KindTotals counts what the store has for the ids of a kind, without those of longer kinds.
      properties:
        counting:
          description: the store is still counting what it had before the kind was recorded, so the figures are too low
          type: boolean
        failing:
          description: jobs that are retrying or blocked; one counts for each id
          format: int64
          minimum: 0
          type: integer
        oldest_job:
          description: when the oldest waiting job was stored, in whole seconds. In a long backlog it may be too early, but it is never too late
          format: date-time
          type: string
        schedules:
          format: int64
          minimum: 0
          type: integer
        set_aside:
          format: int64
          minimum: 0
          type: integer
        state_bytes:
          pattern: ^[0-9]+$
          type: string
        states:
          description: ids that have one, except the unnamed ones of States
          format: int64
          minimum: 0
          type: integer
        waiting:
          description: jobs in the queues, including those that are failing
          format: int64
          minimum: 0
          type: integer
      required:
        - failing
        - schedules
        - set_aside
        - state_bytes
        - states
        - waiting
      type: object
    Kinds:
      description: Kinds has all recorded kinds, sorted by pattern.
      properties:
        kinds:
          items:
            $ref: '#/components/schemas/Kind'
          type: array
        missing:
          description: nodes whose open ids are not counted
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        totals_error:
          description: why the store could not be asked
          type: string
      required:
        - kinds
      type: object
    Link:
      description: Link is the connection of a node to another one, as the first one sees it.
      properties:
        lost:
          pattern: ^[0-9]+$
          type: string
        rtt_us:
          description: round trip in microseconds, as a moving average
          format: int64
          minimum: 0
          type: integer
        sent:
          description: Packets since the connection began. Lost packets may arrive late, so Lost may fall.
          pattern: ^[0-9]+$
          type: string
        to:
          type: string
      required:
        - lost
        - rtt_us
        - sent
        - to
      type: object
    LoginHookAnswer:
      additionalProperties: false
      description: LoginHookAnswer allows a login. A list that is left out leaves the decision to the token and the node, and an empty one allows nothing.
      properties:
        client:
          description: only for a login with a password, which is refused without it
          type: string
        join:
          description: groups to join and services to serve
          items:
            type: string
          type: array
          x-nullable: true
        send:
          description: what the client may send to
          items:
            type: string
          type: array
          x-nullable: true
        tenant:
          description: only for a login with a password
          type: string
        watch:
          description: 'whose presence the client may watch: kinds client, user and group'
          items:
            type: string
          type: array
          x-nullable: true
      type: object
    LoginHookRequest:
      description: LoginHookRequest asks whether a client may log in, and what it may do.
      properties:
        login:
          $ref: '#/components/schemas/PendingLogin'
      required:
        - login
      type: object
    MQTTConnection:
      description: MQTTConnection is what an MQTT client has sent in its CONNECT.
      properties:
        keep_alive_seconds:
          description: 'in force, which may be less than the client asked for; 0: none'
          format: int64
          minimum: 0
          type: integer
        user_name:
          description: as the client has sent it, cut after 255 bytes; a login with a token or a certificate need not prove it
          type: string
        version:
          description: of MQTT, such as 3.1.1 or 5.0
          type: string
        will:
          $ref: '#/components/schemas/MQTTWill'
      required:
        - keep_alive_seconds
        - version
      type: object
    MQTTProperties:
      description: MQTTProperties are the properties of a message in MQTT 5.
      properties:
        content_type:
          type: string
        correlation_data:
          type: string
        correlation_data_b64:
          description: in its place, if that is no text
          type: string
        message_expiry_interval:
          description: the seconds that the message has left
          format: int64
          minimum: 0
          type: integer
        payload_format_indicator:
          description: '1: the payload is UTF-8; 0: bytes'
          format: int64
          minimum: 0
          type: integer
        response_topic:
          type: string
        user_properties:
          description: pairs of name and value; a name may repeat
          items:
            items:
              type: string
            maxItems: 2
            minItems: 2
            type: array
          type: array
      type: object
    MQTTSession:
      description: MQTTSession is a persistent session in a list.
      properties:
        client:
          type: string
        expires:
          description: while it is away, unless the session never expires
          type: string
        left:
          description: while it is away
          type: string
        node:
          description: while the client is connected
          type: string
        stored:
          $ref: '#/components/schemas/StoredSession'
        tenant:
          type: string
      required:
        - client
        - stored
        - tenant
      type: object
    MQTTSessionPage:
      description: MQTTSessionPage is a part of a tenant's persistent MQTT sessions, ordered by client id.
      properties:
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
        sessions:
          items:
            $ref: '#/components/schemas/MQTTSession'
          type: array
      required:
        - next
        - sessions
      type: object
    MQTTWill:
      description: MQTTWill describes the message that is published if a client's connection is lost.
      properties:
        delay_seconds:
          format: int64
          minimum: 0
          type: integer
        qos:
          format: int64
          minimum: 0
          type: integer
        retain:
          type: boolean
        size:
          description: of the payload in bytes
          format: int64
          minimum: 0
          type: integer
        topic:
          type: string
      required:
        - delay_seconds
        - qos
        - retain
        - size
        - topic
      type: object
    MessageHookAnswer:
      additionalProperties: false
      description: MessageHookAnswer allows a message, and may replace its payload.
      properties:
        payload:
          description: text
          type: string
        payload_b64:
          contentEncoding: base64
          description: in place of payload, for bytes
          type: string
      type: object
    MessageHookRequest:
      description: MessageHookRequest asks whether a message, or a change to a stored one, may proceed.
      properties:
        message:
          $ref: '#/components/schemas/PendingMessage'
      required:
        - message
      type: object
    MessagePage:
      description: MessagePage is a part of a conversation, in the order of its messages.
      properties:
        kind:
          description: A value of ConversationKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - user
            - group
        messages:
          items:
            $ref: '#/components/schemas/StoredMessage'
          type: array
        tenant:
          type: string
        user:
          type: string
        with:
          type: string
      required:
        - kind
        - messages
        - tenant
        - user
        - with
      type: object
    MessageRef:
      description: MessageRef names a stored message as its reader sees the conversation.
      properties:
        kind:
          description: A value of ConversationKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - user
            - group
        seq:
          pattern: ^[0-9]+$
          type: string
        with:
          type: string
      required:
        - kind
        - seq
        - with
      type: object
    MessageState:
      description: What has become of a stored message.
      enum:
        - waiting
        - done
        - failed
        - expired
        - cancelled
      type: string
    MessageStatus:
      description: MessageStatus reports the outcome of a stored message.
      properties:
        attempts:
          description: that its id has started, while the message waits or has failed
          format: int64
          minimum: 0
          type: integer
        error:
          description: of the last attempt, if that has failed
          type: string
        seq:
          description: its number in the conversation; 0 for a job that is no chat message
          pattern: ^[0-9]+$
          type: string
        state:
          description: waiting, done, failed, expired or cancelled. A value of MessageState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - waiting
            - done
            - failed
            - expired
            - cancelled
      required:
        - seq
        - state
      type: object
    Node:
      description: Node is a member of the cluster.
      properties:
        admin:
          type: string
        applied_index:
          description: 'as last reported; 0: never'
          pattern: ^[0-9]+$
          type: string
        client_tcp:
          type: string
        client_ws:
          type: string
        clients:
          description: as last reported
          format: int64
          minimum: 0
          type: integer
        id:
          type: string
        incarnation:
          pattern: ^[0-9]+$
          type: string
        leader:
          type: boolean
        mesh:
          type: string
        mqtt:
          type: string
        name:
          type: string
        role:
          description: leader, voter or non-voter. A value of NodeRole, or one that a later release adds.
          type: string
          x-extensible-enum:
            - leader
            - voter
            - non-voter
        state:
          description: up, draining, removing, down or unreachable. A value of NodeState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - up
            - draining
            - down
            - removing
            - unreachable
        version:
          type: string
        voter:
          type: boolean
        zone:
          description: as the node was last started with
          type: string
      required:
        - admin
        - applied_index
        - client_tcp
        - client_ws
        - clients
        - id
        - incarnation
        - leader
        - mesh
        - name
        - role
        - state
        - version
        - voter
      type: object
    NodeCheck:
      description: NodeCheck is one node's part of a CheckResult.
      properties:
        differences:
          items:
            $ref: '#/components/schemas/Difference'
          type: array
        error:
          description: why the node did not compare
          type: string
        index:
          description: of its table after the comparison
          pattern: ^[0-9]+$
          type: string
        more:
          description: 'suspects that were not looked into: check again'
          format: int64
          minimum: 0
          type: integer
        name:
          type: string
        repaired:
          format: int64
          minimum: 0
          type: integer
        rows:
          description: its rows in the table
          format: int64
          minimum: 0
          type: integer
        sessions:
          description: open on the node
          format: int64
          minimum: 0
          type: integer
      required:
        - differences
        - index
        - more
        - name
        - repaired
        - rows
        - sessions
      type: object
    NodeDetail:
      description: NodeDetail is a node with its own report.
      properties:
        admin:
          type: string
        applied_index:
          description: 'as last reported; 0: never'
          pattern: ^[0-9]+$
          type: string
        client_tcp:
          type: string
        client_ws:
          type: string
        clients:
          description: as last reported
          format: int64
          minimum: 0
          type: integer
        detail:
          $ref: '#/components/schemas/Detail'
          description: only if the node is reachable
        id:
          type: string
        incarnation:
          pattern: ^[0-9]+$
          type: string
        leader:
          type: boolean
        mesh:
          type: string
        mqtt:
          type: string
        name:
          type: string
        needed:
          description: 'only in the overview: why it cannot'
          type: string
        reachable:
          description: 'false: the node did not answer in time'
          type: boolean
        role:
          description: leader, voter or non-voter. A value of NodeRole, or one that a later release adds.
          type: string
          x-extensible-enum:
            - leader
            - voter
            - non-voter
        spare:
          description: 'only in the overview: the node can be restarted now without an outage'
          type: boolean
        state:
          description: up, draining, removing, down or unreachable. A value of NodeState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - up
            - draining
            - down
            - removing
            - unreachable
        version:
          type: string
        voter:
          type: boolean
        zone:
          description: as the node was last started with
          type: string
      required:
        - admin
        - applied_index
        - client_tcp
        - client_ws
        - clients
        - id
        - incarnation
        - leader
        - mesh
        - name
        - reachable
        - role
        - state
        - version
        - voter
      type: object
    NodeError:
      description: NodeError reports why a node did not answer.
      properties:
        error:
          type: string
        node:
          type: string
      required:
        - error
        - node
      type: object
    NodeRole:
      description: The part of a node in Raft.
      enum:
        - leader
        - voter
        - non-voter
      type: string
    NodeState:
      description: The state of a node.
      enum:
        - up
        - draining
        - down
        - removing
        - unreachable
      type: string
    Overview:
      description: Overview is the cluster with the reports of all nodes, whose problems Cluster has, too. A node builds at most one per second, and all callers share it.
      properties:
        at:
          format: date-time
          type: string
        cluster:
          $ref: '#/components/schemas/ClusterStatus'
        nodes:
          description: by name
          items:
            $ref: '#/components/schemas/NodeDetail'
          type: array
      required:
        - at
        - cluster
        - nodes
      type: object
    OwnerCheck:
      description: What the owner of a client answered.
      enum:
        - confirmed
        - denied
        - unreachable
        - skipped
      type: string
    PendingChange:
      description: What the message hook is asked about.
      enum:
        - message
        - edit
        - react
        - append
      type: string
    PendingJoin:
      description: PendingJoin is a client's request to join a group.
      properties:
        client:
          type: string
        filter:
          description: group is an MQTT filter with a wildcard
          type: boolean
        group:
          description: 'of an MQTT subscription: the filter'
          type: string
        keep:
          description: the membership is to be persistent
          type: boolean
        node:
          type: string
        tenant:
          type: string
        user:
          description: client without its device
          type: string
      required:
        - client
        - group
        - keep
        - node
        - tenant
        - user
      type: object
    PendingLogin:
      description: PendingLogin describes a client that logs in. With a password, client is only the id that it asks for, and tenant and user are empty.
      properties:
        client:
          type: string
        node:
          description: that the client connects to
          type: string
        password:
          description: for the back end to check
          type: string
        password_b64:
          contentEncoding: base64
          description: in place of password, if that is not UTF-8
          type: string
        tenant:
          type: string
        user:
          description: Client without its device
          type: string
        username:
          description: of an MQTT client that logs in with a password
          type: string
      required:
        - client
        - node
        - tenant
        - user
      type: object
    PendingMQTT:
      description: PendingMQTT has the flags and properties of an MQTT message.
      properties:
        content_type:
          type: string
        correlation_data:
          type: string
        correlation_data_b64:
          contentEncoding: base64
          description: in its place, if that is no text
          type: string
        qos:
          minimum: 0
          type: integer
        response_topic:
          type: string
        retain:
          type: boolean
        user_properties:
          description: pairs of name and value
          items:
            items:
              type: string
            maxItems: 2
            minItems: 2
            type: array
          type: array
        will:
          type: boolean
      required:
        - qos
        - retain
      type: object
    PendingMessage:
      description: PendingMessage is a message or a change that no recipient has seen yet.
      properties:
        change:
          description: absent for a new message. A value of PendingChange, or one that a later release adds.
          type: string
          x-extensible-enum:
            - message
            - edit
            - react
            - append
        from:
          type: string
        id:
          description: the same when the sender repeats the message
          type: string
        keep:
          description: the message is to be stored
          type: boolean
        kind:
          description: A value of RecipientKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - client
            - group
            - all
            - others
            - prefix
            - user
            - service
        mqtt:
          $ref: '#/components/schemas/PendingMQTT'
          description: only if the sender speaks MQTT
        node:
          type: string
        offset:
          description: bytes of a streamed message before this piece
          format: int64
          minimum: 0
          type: integer
        open:
          description: more pieces follow
          type: boolean
        payload:
          description: 'text; of a reaction: its key'
          type: string
        payload_b64:
          contentEncoding: base64
          description: in place of payload, if that is no text
          type: string
        refs:
          description: stored messages that this one forwards
          items:
            $ref: '#/components/schemas/PendingRef'
          type: array
        seq:
          description: of the stored message that changes
          pattern: ^[0-9]+$
          type: string
        tenant:
          type: string
        to:
          type: string
        user:
          description: from without its device
          type: string
      required:
        - from
        - id
        - keep
        - kind
        - node
        - tenant
        - to
        - user
      type: object
    PendingRef:
      description: PendingRef names a stored message as the sender sees it. Without kind, to is a user.
      properties:
        kind:
          description: A value of RecipientKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - client
            - group
            - all
            - others
            - prefix
            - user
            - service
        seq:
          pattern: ^[0-9]+$
          type: string
        to:
          type: string
      required:
        - seq
        - to
      type: object
    PieceError:
      description: PieceError is the error that a call for this piece alone would have returned.
      properties:
        code:
          minimum: 0
          type: integer
        hint:
          type: string
        message:
          type: string
        reason:
          description: A value of ErrorReason, or one that a later release adds.
          type: string
          x-extensible-enum:
            - bad_request
            - unauthorized
            - forbidden
            - not_found
            - method_not_allowed
            - conflict
            - too_large
            - overloaded
            - internal
            - unavailable
            - timeout
            - version_mismatch
            - position_void
            - position_expired
            - not_author
            - stopped
      required:
        - code
        - message
        - reason
      type: object
    PieceResult:
      description: PieceResult is empty if the piece is stored.
      properties:
        error:
          $ref: '#/components/schemas/PieceError'
      type: object
    PieceResults:
      description: PieceResults answers a PiecesRequest.
      properties:
        results:
          description: in the order of the pieces
          items:
            $ref: '#/components/schemas/PieceResult'
          type: array
      required:
        - results
      type: object
    PiecesRequest:
      additionalProperties: false
      description: PiecesRequest appends to several open messages, in no particular order.
      properties:
        pieces:
          description: at most 250
          items:
            $ref: '#/components/schemas/AddressedPiece'
          type: array
      required:
        - pieces
      type: object
    PreferenceChange:
      additionalProperties: false
      description: PreferenceChange sets a user's preferences for a conversation. A field that is absent stays.
      properties:
        muted:
          description: no pushes, and no part in the total of unread messages
          type: boolean
        own_data:
          description: the application's text of up to 1024 bytes; empty removes it
          type: string
      type: object
    Presence:
      description: Presence reports whether a client is online, as a linearizable read found it. A user is online if any device is.
      properties:
        client:
          type: string
        devices:
          description: of the user with this id
          items:
            $ref: '#/components/schemas/PresenceDevice'
          type: array
        epoch:
          description: of the same session
          pattern: ^[0-9]+$
          type: string
        last_seen:
          description: when a user who is offline was last connected, if the nodes run with --last-seen
          format: date-time
          type: string
        node:
          description: 'node of the session with this id; empty: none'
          type: string
        online:
          type: boolean
        tenant:
          type: string
      required:
        - client
        - devices
        - epoch
        - node
        - online
        - tenant
      type: object
    PresenceCount:
      description: PresenceCount is how many are online.
      properties:
        clients:
          description: client ids; each device is one
          format: int64
          minimum: 0
          type: integer
        index:
          description: of the table that was counted
          pattern: ^[0-9]+$
          type: string
        nodes:
          description: by name
          items:
            $ref: '#/components/schemas/PresenceNode'
          type: array
        tenant:
          description: 'none: all tenants were counted'
          type: string
        users:
          description: users; all devices of a user are one
          format: int64
          minimum: 0
          type: integer
      required:
        - clients
        - index
        - nodes
        - users
      type: object
    PresenceDevice:
      description: PresenceDevice is one device of a user.
      properties:
        client:
          type: string
        epoch:
          pattern: ^[0-9]+$
          type: string
        node:
          type: string
      required:
        - client
        - epoch
        - node
      type: object
    PresenceList:
      description: PresenceList answers in the order of the request.
      properties:
        clients:
          items:
            $ref: '#/components/schemas/Presence'
          type: array
      required:
        - clients
      type: object
    PresenceNode:
      description: PresenceNode is one node's part of a PresenceCount.
      properties:
        clients:
          format: int64
          minimum: 0
          type: integer
        node:
          type: string
        users:
          description: a user with devices on two nodes counts at both
          format: int64
          minimum: 0
          type: integer
      required:
        - clients
        - node
        - users
      type: object
    PresenceRequest:
      additionalProperties: false
      description: PresenceRequest asks for several clients.
      properties:
        clients:
          description: at most 1000
          items:
            type: string
          type: array
        tenant:
          type: string
      required:
        - clients
      type: object
    PublishOutcome:
      description: What became of an MQTT message.
      enum:
        - delivered
        - stored
        - no_subscribers
      type: string
    PublishRequest:
      additionalProperties: false
      description: PublishRequest is an MQTT message of a back end. It needs one of Payload and PayloadB64.
      properties:
        from:
          description: the client whose bans and group rules apply; default api
          type: string
        payload:
          description: text; any other JSON value stands for its JSON text
          type: string
        payload_b64:
          description: bytes in base64
          type: string
        properties:
          $ref: '#/components/schemas/MQTTProperties'
        qos:
          description: 0, 1 or 2
          format: int64
          minimum: 0
          type: integer
        retain:
          description: with an empty payload, it deletes the retained message
          type: boolean
        tenant:
          type: string
        topic:
          type: string
      required:
        - topic
      type: object
    PublishResult:
      description: PublishResult reports who has a message that the cluster has accepted.
      properties:
        dropped:
          description: the queue of a persistent session was full
          type: boolean
        result:
          description: delivered, stored or no_subscribers. A value of PublishOutcome, or one that a later release adds.
          type: string
          x-extensible-enum:
            - delivered
            - stored
            - no_subscribers
      required:
        - result
      type: object
    PublishedMessage:
      description: PublishedMessage is an MQTT message in an event of the webhook.
      properties:
        payload:
          type: string
        payload_b64:
          description: in its place, if that is no text
          type: string
        properties:
          $ref: '#/components/schemas/MQTTProperties'
        retain:
          description: as it was published
          type: boolean
        topic:
          type: string
      required:
        - retain
        - topic
      type: object
    RaftPeer:
      description: RaftPeer is one member of the Raft configuration.
      properties:
        applied_index:
          description: as last reported
          pattern: ^[0-9]+$
          type: string
        id:
          type: string
        leader:
          type: boolean
        mesh:
          description: address for other nodes
          type: string
        name:
          type: string
        state:
          description: up, draining, removing, down or unreachable. A value of NodeState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - up
            - draining
            - down
            - removing
            - unreachable
        voter:
          type: boolean
      required:
        - applied_index
        - id
        - leader
        - mesh
        - name
        - state
        - voter
      type: object
    RaftPeers:
      description: RaftPeers is the Raft configuration as the queried node has it.
      properties:
        commit_index:
          pattern: ^[0-9]+$
          type: string
        config_index:
          description: of the entry with this configuration
          pattern: ^[0-9]+$
          type: string
        leader:
          description: 'name; empty: none is known'
          type: string
        peers:
          items:
            $ref: '#/components/schemas/RaftPeer'
          type: array
        term:
          pattern: ^[0-9]+$
          type: string
      required:
        - commit_index
        - config_index
        - leader
        - peers
        - term
      type: object
    RaftState:
      description: The state of a node's Raft.
      enum:
        - follower
        - candidate
        - leader
        - shutdown
      type: string
    Reaction:
      description: Reaction reports how many users have set one key on a stored message.
      properties:
        count:
          format: int64
          minimum: 0
          type: integer
        key:
          type: string
        own:
          description: the user in the path is one of them
          type: boolean
      required:
        - count
        - key
        - own
      type: object
    ReactionPage:
      description: ReactionPage is a part of the reactions to a message, sorted by key and then by user.
      properties:
        next:
          description: the cursor of the next page, which may be empty
          type: string
        reactions:
          items:
            $ref: '#/components/schemas/UserReaction'
          type: array
      required:
        - reactions
      type: object
    Readiness:
      description: Readiness reports whether clients should be sent to the node.
      properties:
        ready:
          type: boolean
        reasons:
          description: why not
          items:
            type: string
          type: array
      required:
        - ready
        - reasons
      type: object
    Rebalance:
      description: Rebalance reports the progress of moving clients.
      properties:
        moving:
          description: on some node
          type: boolean
        nodes:
          items:
            $ref: '#/components/schemas/RebalanceNode'
          type: array
      required:
        - moving
        - nodes
      type: object
    RebalanceNode:
      description: RebalanceNode is one node's part of a rebalance.
      properties:
        clients:
          description: now
          format: int64
          minimum: 0
          type: integer
        error:
          description: why the node did not answer
          type: string
        moved:
          description: clients asked to move since the start
          format: int64
          minimum: 0
          type: integer
        moving:
          type: boolean
        name:
          type: string
        target:
          description: 'clients that it keeps; 0: no rebalance has started'
          format: int64
          minimum: 0
          type: integer
      required:
        - clients
        - moved
        - moving
        - name
        - target
      type: object
    RebalanceRequest:
      additionalProperties: false
      description: RebalanceRequest starts a rebalance.
      properties:
        rate:
          description: 'clients that each node moves per second, at most; 0: 50'
          format: int64
          minimum: 0
          type: integer
      type: object
    Received:
      description: Received is a message to a client.
      properties:
        at:
          description: to a quarter of a second
          format: date-time
          type: string
        from:
          description: a long id is cut short
          type: string
        size:
          description: of the payload in bytes
          format: int64
          minimum: 0
          type: integer
      required:
        - at
        - from
        - size
      type: object
    Recent:
      description: Recent has the figures of the last hour, for all nodes together. The nodes keep them in memory and copy them from each other, so they are lost only when all nodes stop together.
      properties:
        at:
          description: end of the hour
          format: date-time
          type: string
        errors:
          description: nodes that did not answer; their last steps may be missing
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        step_seconds:
          format: int64
          minimum: 0
          type: integer
        steps:
          description: oldest first; a step in which no node ran is left out
          items:
            $ref: '#/components/schemas/RecentStep'
          type: array
      required:
        - at
        - errors
        - step_seconds
        - steps
      type: object
    RecentStep:
      description: RecentStep is what happened during one step of Recent.
      properties:
        at:
          description: end of the step
          format: date-time
          type: string
        clients:
          description: logged in at that time
          format: int64
          minimum: 0
          type: integer
        failures:
          description: messages that were refused, or whose outcome is unknown; offline is no failure
          format: int64
          minimum: 0
          type: integer
        messages:
          description: sent by clients and through this API
          format: int64
          minimum: 0
          type: integer
        p50_us:
          description: 'Median time until a message was stored, or a direct message with an ack was delivered. It is estimated from buckets that double in size. 0: there was no such message.'
          format: int64
          minimum: 0
          type: integer
        p99_us:
          description: likewise the 99th percentile
          format: int64
          minimum: 0
          type: integer
      required:
        - at
        - clients
        - failures
        - messages
        - p50_us
        - p99_us
      type: object
    RecipientKind:
      description: What the recipient of a message is.
      enum:
        - client
        - group
        - all
        - others
        - prefix
        - user
        - service
      type: string
    ReplaceStateRequest:
      additionalProperties: false
      description: ReplaceStateRequest has the new state of an id. An empty one removes the state, and leaves the id's jobs and schedules.
      properties:
        force:
          description: also replace JSON by something else, or create a state for an id of no kind
          type: boolean
        if_version:
          description: 'only if the state still has this version; 0: only if there is none'
          pattern: ^[0-9]+$
          type: string
        value:
          description: as text, also if it is JSON
          type: string
        value_b64:
          description: in place of value
          type: string
      type: object
    Reply:
      description: Reply is the end of a request. Every outcome has HTTP status 200.
      properties:
        code:
          description: the same as a number
          minimum: 0
          type: integer
        fault:
          description: the error number that the handler has answered with
          format: int64
          minimum: 0
          type: integer
        from:
          description: the client that has answered
          type: string
        id:
          description: of the request, as its recipient sees it
          type: string
        payload:
          description: 'with ok: the reply, if it is UTF-8'
          type: string
        payload_b64:
          description: 'with ok: any other reply, in standard base64'
          type: string
        result:
          description: 'ok: the recipient has replied. refused: its handler has failed, see "fault". After offline, unavailable and overloaded, no handler has started the request. After timeout and unknown, it may have been handled. A value of CodeName, or one that a later release adds.'
          type: string
          x-extensible-enum:
            - none
            - delivered
            - offline
            - unavailable
            - timeout
            - unknown
            - overloaded
            - too_large
            - bad_request
            - out_of_order
            - forbidden
            - accepted
            - not_owner
            - rate_limited
            - stored
            - gone
            - full
            - not_author
            - stopped
            - joined
            - left
            - group_closed
            - version_mismatch
            - bye
            - replaced
            - superseded
            - kicked
            - idle_timeout
            - draining
            - lease_lost
            - bad_token
            - token_expired
            - slow_reader
            - protocol_error
            - busy
            - already_online
            - login_timeout
            - bad_version
            - shutting_down
            - connection_lost
            - no_quorum
            - ok
            - not_leader
            - not_member
            - bad_incarnation
            - not_ready
            - refused
            - internal
        rtt_us:
          description: duration in microseconds
          format: int64
          minimum: 0
          type: integer
        text:
          description: the text of the fault, or why there is no reply
          type: string
      required:
        - code
        - id
        - result
        - rtt_us
      type: object
    Request:
      additionalProperties: false
      description: Request is a message whose sender waits for the reply. It is never stored.
      properties:
        from:
          description: the sender that the recipient sees, and must be allowed to send to; default api
          type: string
        key:
          description: Any text that names this request of the sender "from". An id that commits its replies carries it out once, and gives a retry within 24 hours the same reply. A retry with another payload is refused, and so is a key for any other recipient. Without "from", the key is shared with all servers. The header Idempotency-Key may carry it instead.
          type: string
        kind:
          $ref: '#/components/schemas/RequestKind'
          description: 'The kind of "to": client (default) or service. A client id without a device reaches all devices of that user, and the first reply counts.'
        once:
          description: If it is unknown after a failure whether the client received the request, the result is unknown, and the request is not given to the id's next holder. A request to a service is never retried.
          type: boolean
        payload:
          description: text; any other JSON value is sent as its text
          type: string
        payload_b64:
          description: bytes in standard base64, padded
          type: string
        tenant:
          type: string
        timeout_ms:
          description: 'how long to wait for the reply; 0: 5000'
          format: int64
          minimum: 0
          type: integer
        to:
          type: string
      required:
        - to
      type: object
    RequestKind:
      description: What the recipient of a request is.
      enum:
        - client
        - service
      type: string
    RetainedMessage:
      description: RetainedMessage describes the retained message of a topic.
      properties:
        expires:
          type: string
        from:
          type: string
        payload:
          description: in a list, only on request
          type: string
        payload_b64:
          description: in its place, if that is no text
          type: string
        properties:
          $ref: '#/components/schemas/MQTTProperties'
          description: with the payload, if there are any
        qos:
          format: int64
          minimum: 0
          type: integer
        size:
          description: of the payload in bytes
          format: int64
          minimum: 0
          type: integer
        tenant:
          type: string
        topic:
          type: string
      required:
        - from
        - qos
        - size
        - tenant
        - topic
      type: object
    RetainedPage:
      description: RetainedPage is a part of a tenant's retained MQTT messages, ordered by topic. It may be empty although more follow.
      properties:
        messages:
          items:
            $ref: '#/components/schemas/RetainedMessage'
          type: array
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
      required:
        - messages
        - next
      type: object
    RotateRequest:
      additionalProperties: false
      description: RotateRequest names a secret that every node has to replace.
      properties:
        secret:
          $ref: '#/components/schemas/Secret'
          description: ca, admin-token or client-key
      type: object
    Route:
      description: Route reports which node owns a client. Without a route, the fields from node to epoch are zero.
      properties:
        addr:
          description: of a confirmed client, as its connection shows it
          type: string
        client:
          type: string
        consistency:
          description: linearizable or local. A value of Consistency, or one that a later release adds.
          type: string
          x-extensible-enum:
            - linearizable
            - local
        description:
          description: what the program that holds a confirmed id reports about it
          type: string
        devices:
          description: of the user with this id
          items:
            $ref: '#/components/schemas/RouteRow'
          type: array
        epoch:
          pattern: ^[0-9]+$
          type: string
        found:
          type: boolean
        holder:
          $ref: '#/components/schemas/Holder'
          description: of a confirmed slot
        incarnation:
          pattern: ^[0-9]+$
          type: string
        incidents:
          description: 'in a linearizable answer: the last of each kind that nodes remember, the newest first'
          items:
            $ref: '#/components/schemas/Incident'
          type: array
        index:
          description: of the table that was read
          pattern: ^[0-9]+$
          type: string
        kind:
          description: the pattern of the id's kind
          type: string
        latest:
          description: sent to a confirmed client, the last one first
          items:
            $ref: '#/components/schemas/Received'
          type: array
        leader:
          description: as the queried node knows
          type: string
        mqtt:
          $ref: '#/components/schemas/MQTTConnection'
          description: of a confirmed MQTT client
        node:
          description: the owner's name
          type: string
        node_state:
          description: A value of NodeState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - up
            - draining
            - down
            - removing
            - unreachable
        nodes:
          description: with all_nodes
          items:
            $ref: '#/components/schemas/RouteView'
          type: array
        owner_check:
          description: confirmed, denied, unreachable or skipped. A value of OwnerCheck, or one that a later release adds.
          type: string
          x-extensible-enum:
            - confirmed
            - denied
            - unreachable
            - skipped
        scheduled:
          $ref: '#/components/schemas/Scheduled'
          description: in a linearizable answer, if a message is scheduled for the client's user
        session:
          type: string
        since:
          description: start of a confirmed session
          type: string
        slot:
          description: its number there
          format: int64
          minimum: 0
          type: integer
        slots:
          description: that the connection of a confirmed client carries
          format: int64
          minimum: 0
          type: integer
        state:
          $ref: '#/components/schemas/SavedState'
          description: in a linearizable answer, if a Go program has saved state for the id
        stored:
          $ref: '#/components/schemas/StoredSession'
          description: in a linearizable answer, also while the client is away
        stored_subscriptions:
          description: 'while the client is away: at most 20 subscriptions of its persistent session'
          items:
            type: string
          type: array
        subscribed:
          description: the number of all of them
          format: int64
          minimum: 0
          type: integer
        subscriptions:
          description: the groups and filters of a confirmed client, the first 20 by name
          items:
            type: string
          type: array
        tenant:
          type: string
        transport:
          description: 'of a confirmed client: tcp, ws, mqtt, mqtt-ws, program or slot. A value of SessionTransport, or one that a later release adds.'
          type: string
          x-extensible-enum:
            - tcp
            - ws
            - mqtt
            - mqtt-ws
            - program
            - slot
        waiting:
          $ref: '#/components/schemas/WaitingMessages'
          description: in a linearizable answer, unless the client's user has read all stored messages, and none is set aside
      required:
        - client
        - consistency
        - epoch
        - found
        - incarnation
        - index
        - leader
        - node
        - node_state
        - owner_check
        - session
        - tenant
      type: object
    RouteEvent:
      description: RouteEvent is one line of the watch.
      properties:
        client:
          type: string
        epoch:
          pattern: ^[0-9]+$
          type: string
        event:
          description: set, gone, node, resync, heartbeat or end. A value of RouteEventKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - set
            - gone
            - node
            - resync
            - heartbeat
            - end
        incarnation:
          pattern: ^[0-9]+$
          type: string
        index:
          description: of the log entry that caused the event
          pattern: ^[0-9]+$
          type: string
        node:
          type: string
        reason:
          description: why the watch ends
          type: string
        session:
          type: string
        state:
          description: of the node. A value of NodeState, or one that a later release adds.
          type: string
          x-extensible-enum:
            - up
            - draining
            - down
            - removing
            - unreachable
        status:
          description: the same as the reason of an error. A value of ErrorReason, or one that a later release adds.
          type: string
          x-extensible-enum:
            - bad_request
            - unauthorized
            - forbidden
            - not_found
            - method_not_allowed
            - conflict
            - too_large
            - overloaded
            - internal
            - unavailable
            - timeout
            - version_mismatch
            - position_void
            - position_expired
            - not_author
            - stopped
        tenant:
          type: string
      required:
        - event
      type: object
    RouteEventKind:
      description: What happened in the routing table.
      enum:
        - set
        - gone
        - node
        - resync
        - heartbeat
        - end
      type: string
    RoutePage:
      description: RoutePage is a part of the table. A row that stays in the table is on exactly one page. A row that is added or removed meanwhile may be missing.
      properties:
        index:
          pattern: ^[0-9]+$
          type: string
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
        routes:
          items:
            $ref: '#/components/schemas/RouteRow'
          type: array
        stale:
          $ref: '#/components/schemas/Stale'
          description: 'none: the table is up to date'
      required:
        - index
        - next
        - routes
      type: object
    RouteRow:
      description: RouteRow is one row of the table.
      properties:
        client:
          type: string
        epoch:
          pattern: ^[0-9]+$
          type: string
        incarnation:
          pattern: ^[0-9]+$
          type: string
        node:
          type: string
        session:
          type: string
        since:
          description: start of the session; only in a list with since, and if the owner answered
          type: string
        tenant:
          type: string
      required:
        - client
        - epoch
        - incarnation
        - node
        - session
        - tenant
      type: object
    RouteStats:
      description: RouteStats counts the table of the queried node.
      properties:
        by_node:
          additionalProperties:
            format: int64
            minimum: 0
            type: integer
          description: live rows by the owner's name
          type: object
        bytes:
          pattern: ^[0-9]+$
          type: string
        index:
          pattern: ^[0-9]+$
          type: string
        pages:
          format: int64
          minimum: 0
          type: integer
        routes:
          description: live rows
          format: int64
          minimum: 0
          type: integer
        stale:
          $ref: '#/components/schemas/Stale'
          description: 'none: the table is up to date'
        void:
          description: rows of ended incarnations that are not deleted yet
          format: int64
          minimum: 0
          type: integer
      required:
        - by_node
        - bytes
        - index
        - pages
        - routes
        - void
      type: object
    RouteView:
      description: RouteView is the route of a client in one node's own table.
      properties:
        epoch:
          pattern: ^[0-9]+$
          type: string
        error:
          description: why the node did not answer
          type: string
        found:
          type: boolean
        incarnation:
          pattern: ^[0-9]+$
          type: string
        index:
          pattern: ^[0-9]+$
          type: string
        name:
          type: string
        node:
          description: the owner's name
          type: string
      required:
        - epoch
        - found
        - incarnation
        - index
        - name
        - node
      type: object
    SavedState:
      description: SavedState describes the state of an id.
      properties:
        bytes:
          format: int64
          minimum: 0
          type: integer
        error:
          description: why the store could not be asked
          type: string
      required:
        - bytes
      type: object
    Schedule:
      description: Schedule is a message that an id gets when it is due.
      properties:
        client:
          type: string
        due:
          format: date-time
          type: string
        from:
          type: string
        key:
          type: string
        next_attempt:
          description: of a message that is due, and has been postponed because its tenant's quota is used up
          format: date-time
          type: string
        owner:
          description: 'the user whose key it is; absent: servers and back ends share the key'
          type: string
        payload:
          description: if it is UTF-8
          type: string
        payload_b64:
          description: otherwise
          type: string
      required:
        - client
        - due
        - from
        - key
      type: object
    ScheduleSelection:
      additionalProperties: false
      description: ScheduleSelection names schedules by one of client, prefix and kind.
      properties:
        client:
          type: string
        key:
          description: 'with client: only this schedule'
          type: string
        kind:
          description: the pattern of a recorded kind, without the ids of longer kinds
          type: string
        owner:
          description: 'with key: as the listing has it'
          type: string
        prefix:
          description: 'the beginning of the ids; empty: all ids'
          type: string
        tenant:
          type: string
      type: object
    Scheduled:
      description: Scheduled describes the messages that are scheduled for a user.
      properties:
        error:
          description: why the store could not be asked
          type: string
        next_due:
          description: when the first one is sent
          format: date-time
          type: string
      type: object
    Schedules:
      description: Schedules is a page of schedules, sorted by id, owner and key. A page ends early after about 1 MiB of payloads.
      properties:
        next:
          description: 'the cursor of the next page; absent: this is the last one'
          type: string
        schedules:
          items:
            $ref: '#/components/schemas/Schedule'
          type: array
      required:
        - schedules
      type: object
    Scope:
      description: What an API key may do.
      enum:
        - send
        - presence
        - groups
        - kick
        - assign
        - admin
        - read
        - metrics
        - tokens
        - history
        - trace
      type: string
    Secret:
      description: A secret that the nodes can replace.
      enum:
        - ca
        - admin-token
        - client-key
      type: string
    SendManyRequest:
      additionalProperties: false
      description: SendManyRequest is one message to several clients. Its fields are those of SendRequest.
      properties:
        ack:
          $ref: '#/components/schemas/Ack'
        from:
          type: string
        id:
          description: of the message, the same for all recipients
          type: string
        payload:
          type: string
        payload_b64:
          type: string
        tenant:
          type: string
        timeout_ms:
          format: int64
          minimum: 0
          type: integer
        to:
          description: client ids, at most 1000
          items:
            type: string
          type: array
      required:
        - to
      type: object
    SendManyResult:
      description: SendManyResult has one result for each recipient, in the same order.
      properties:
        delivered:
          description: recipients with that result
          format: int64
          minimum: 0
          type: integer
        id:
          type: string
        results:
          items:
            $ref: '#/components/schemas/SendResult'
          type: array
      required:
        - delivered
        - id
        - results
      type: object
    SendRequest:
      additionalProperties: false
      description: SendRequest is a message to send. An empty payload is written as "payload":"".
      properties:
        ack:
          $ref: '#/components/schemas/Ack'
          description: none, owner (default) or client
        author:
          description: 'Makes an open message exclusive: only calls with this text can add to it. Take a random one for each attempt to write the message, and keep it when you retry a call.'
          type: string
        data:
          allOf:
            - {}
          description: Any JSON of up to 4096 bytes, stored beside the payload. It implies "keep".
        due:
          description: 'When a scheduled message is sent, by the cluster''s clock: never earlier, and once.'
          format: date-time
          type: string
        from:
          description: the sender that the recipient sees; default api
          type: string
        id:
          description: 'Sixteen hex digits that the sender chose, a dot and a number, such as 00000000000000a7.1. The same id again is the same message. The number rises with each message. A lower one is answered out_of_order. A sender without an order takes new digits for each message. Default: a new id.'
          type: string
        keep:
          description: Store the message for a user or group. Recipients who are away get it later. The result is stored, and "ack" has no effect.
          type: boolean
        key:
          description: Any text that names this message of the sender "from", such as order-17, in place of "id". It implies "keep". A message with the same key is not stored again, and gets the first result. For a direct message without "from", or to an id of a kind, it belongs to one recipient, and another payload is refused. The header Idempotency-Key may carry it instead.
          type: string
        kind:
          $ref: '#/components/schemas/RecipientKind'
          description: 'The kind of "to": client (default), user, group, prefix or service. The kinds all and others need no "to". The kind others leaves out the client that "from" names. One instance of a service gets the message, and answers to the client that "from" names.'
        open:
          description: 'The message will grow: append the rest of its text, and end it. It implies "keep".'
          type: boolean
        payload:
          description: text; any other JSON value is sent as its text
          type: string
        payload_b64:
          description: bytes in standard base64, padded
          type: string
        refs:
          description: Stored messages that this one forwards, as "from" sees them. Needs "keep" and the scope history.
          items:
            $ref: '#/components/schemas/MessageRef'
          type: array
        schedule:
          description: A key of up to 255 bytes under which the message waits until "due". It implies "keep". The message replaces a waiting one with the same key and recipient, whichever server has scheduled it.
          type: string
        stoppable_by:
          description: The user who may stop an open message, or * for all its readers.
          type: string
        tenant:
          type: string
        timeout_ms:
          description: 'how long to try; 0: 5000'
          format: int64
          minimum: 0
          type: integer
        to:
          type: string
        unschedule:
          description: Removes the waiting message with this key and recipient, instead of sending one. It needs no payload. The result's "count" is 1 if there was such a message.
          type: string
      type: object
    SendResult:
      description: SendResult is the outcome of a message. Every outcome has HTTP status 200.
      properties:
        at:
          description: 'of a stored message: its number among all changes'
          pattern: ^[0-9]+$
          type: string
        code:
          description: the same as a number
          minimum: 0
          type: integer
        count:
          description: 'of a broadcast: recipients reached'
          format: int64
          minimum: 0
          type: integer
        id:
          description: The id that recipients see. A request with an "id" gets that id back instead. If the result invites a retry, a request with neither "id" nor "key" gets an id to retry it with.
          type: string
        missed:
          description: 'of a broadcast: recipients not reached'
          format: int64
          minimum: 0
          type: integer
        missed_ids:
          items:
            type: string
          type: array
        owner:
          description: name of the recipient's node, if a single node answered
          type: string
        result:
          description: delivered, offline, unavailable, timeout, unknown, accepted, stored or the name of another code. For a service, delivered means that an instance took the request. A value of CodeName, or one that a later release adds.
          type: string
          x-extensible-enum:
            - none
            - delivered
            - offline
            - unavailable
            - timeout
            - unknown
            - overloaded
            - too_large
            - bad_request
            - out_of_order
            - forbidden
            - accepted
            - not_owner
            - rate_limited
            - stored
            - gone
            - full
            - not_author
            - stopped
            - joined
            - left
            - group_closed
            - version_mismatch
            - bye
            - replaced
            - superseded
            - kicked
            - idle_timeout
            - draining
            - lease_lost
            - bad_token
            - token_expired
            - slow_reader
            - protocol_error
            - busy
            - already_online
            - login_timeout
            - bad_version
            - shutting_down
            - connection_lost
            - no_quorum
            - ok
            - not_leader
            - not_member
            - bad_incarnation
            - not_ready
            - refused
            - internal
        rtt_us:
          description: duration in microseconds
          format: int64
          minimum: 0
          type: integer
        seen_id:
          description: always the id that recipients see
          type: string
        seq:
          description: 'of a stored message: its number in the conversation; absent for a program''s job for an id of a kind'
          pattern: ^[0-9]+$
          type: string
        stream:
          description: 'of an open message: won (the caller is its author), held (another author is writing) or ended'
          type: string
        text:
          description: why the message was refused
          type: string
        warning:
          description: names a field of the request that had no effect
          type: string
      required:
        - code
        - count
        - id
        - missed
        - owner
        - result
        - rtt_us
      type: object
    ServicePage:
      description: ServicePage is a part of a tenant's services, by name.
      properties:
        errors:
          description: nodes that did not answer; not counted
          items:
            $ref: '#/components/schemas/NodeError'
          type: array
        next:
          description: 'cursor of the next page; empty: this was the last'
          type: string
        services:
          items:
            $ref: '#/components/schemas/ServiceRow'
          type: array
      required:
        - errors
        - next
        - services
      type: object
    ServiceRow:
      description: ServiceRow is one service.
      properties:
        instances:
          format: int64
          minimum: 0
          type: integer
        nodes:
          description: with instances, or with instances a moment ago
          items:
            type: string
          type: array
        open:
          description: requests that wait for an answer
          format: int64
          minimum: 0
          type: integer
        service:
          type: string
        tenant:
          type: string
      required:
        - instances
        - nodes
        - open
        - service
        - tenant
      type: object
    SessionTransport:
      description: What a client is connected with.
      enum:
        - tcp
        - ws
        - mqtt
        - mqtt-ws
        - program
        - slot
      type: string
    Settings:
      description: Settings are agreed by the cluster and apply to all nodes.
      properties:
        auto_rebalance:
          description: clients move to nodes that have too few
          type: boolean
        duplicate_login:
          description: replace (default) or reject. A value of DuplicateLogin, or one that a later release adds.
          type: string
          x-extensible-enum:
            - replace
            - reject
        one_per_class:
          description: One session for each class of device of a user. Ids of a class are user/class and user/class:device.
          type: boolean
        remove_after_seconds:
          description: 'a node that is down for this long is removed; 0: never'
          format: int64
          minimum: 0
          type: integer
        target_voters:
          description: joining nodes become voters up to this number, and further voters lose their votes
          format: int64
          minimum: 0
          type: integer
      required:
        - duplicate_login
        - one_per_class
        - target_voters
      type: object
    SettingsChange:
      additionalProperties: false
      description: SettingsChange names the settings to change. Fields that are left out keep their values.
      properties:
        auto_rebalance:
          type: boolean
        duplicate_login:
          $ref: '#/components/schemas/DuplicateLogin'
          description: replace or reject
        one_per_class:
          description: Devices of one class that are online together stay until the next login of that class.
          type: boolean
        remove_after_seconds:
          description: at least eight leases, or 0 for never
          format: int64
          minimum: 0
          type: integer
        target_voters:
          description: 1, 3, 5 or 7
          format: int64
          minimum: 0
          type: integer
      type: object
    SnapshotResult:
      description: SnapshotResult describes the new snapshot.
      properties:
        bytes:
          pattern: ^[0-9]+$
          type: string
        id:
          type: string
        index:
          pattern: ^[0-9]+$
          type: string
        node:
          type: string
      required:
        - bytes
        - id
        - index
        - node
      type: object
    Stale:
      description: Stale marks the answer of a node without a lease, from its own table. Changes since then are missing.
      properties:
        leader_heard_ms:
          description: 'how long ago the node had contact with a leader; -1: never'
          type: integer
        node:
          description: the node that answered
          type: string
      required:
        - leader_heard_ms
        - node
      type: object
    State:
      description: State is what a program has saved for an id.
      properties:
        bytes:
          format: int64
          minimum: 0
          type: integer
        client:
          type: string
        json:
          description: the value is valid JSON
          type: boolean
        kind:
          description: the pattern of the id's kind
          type: string
        max_bytes:
          description: the largest state that the cluster takes
          format: int64
          minimum: 0
          type: integer
        value:
          description: if it is UTF-8. The answer to a replacement has no value
          type: string
        value_b64:
          description: otherwise
          type: string
        version:
          description: 'changes with each save; 0: there is no state'
          pattern: ^[0-9]+$
          type: string
      required:
        - bytes
        - client
        - json
        - max_bytes
        - version
      type: object
    StateSize:
      description: StateSize names an id that has a state.
      properties:
        bytes:
          format: int64
          minimum: 0
          type: integer
        client:
          type: string
      required:
        - bytes
        - client
      type: object
    States:
      description: States is a page of the ids that have a state, sorted by id.
      properties:
        counting:
          description: the store has not counted those states yet
          type: boolean
        next:
          description: 'the cursor of the next page; absent: this is the last one'
          type: string
        states:
          items:
            $ref: '#/components/schemas/StateSize'
          type: array
        unnamed:
          description: states of any ids that release 0.10.0 has stored without a name. Each is listed from its next load on
          format: int64
          minimum: 0
          type: integer
      required:
        - states
      type: object
    StoreCheck:
      description: StoreCheck compares the replicas of the stored conversations as they were at one moment.
      properties:
        agree:
          description: every replica was read completely, and all are the same
          type: boolean
        nodes:
          description: with a replica
          items:
            $ref: '#/components/schemas/StoreCheckNode'
          type: array
      required:
        - agree
        - nodes
      type: object
    StoreCheckNode:
      description: StoreCheckNode is one node's part of a StoreCheck.
      properties:
        checksum:
          description: in hex; empty with an error
          type: string
        error:
          description: what is wrong with the replica, or why the node did not answer
          type: string
        name:
          type: string
        rows:
          pattern: ^[0-9]+$
          type: string
      required:
        - checksum
        - name
        - rows
      type: object
    StoreNode:
      description: StoreNode is one node's part in stored conversations.
      properties:
        behind_ms:
          description: for how long the replica has lagged
          format: int64
          minimum: 0
          type: integer
        bytes:
          description: size of the replica on the disk
          pattern: ^[0-9]+$
          type: string
        changes:
          description: messages and other changes, deleted ones included
          pattern: ^[0-9]+$
          type: string
        content:
          description: Identifies the content of an embedded replica. It changes with everything that is stored, also with the state of ids and with schedules, which are no changes. Absent if nothing was ever stored, and with PostgreSQL.
          type: string
        copy:
          description: the node has a replica; every voter should
          type: boolean
        error:
          description: why the node did not answer
          type: string
        fsync_p99_us:
          description: of the log of the replica
          format: int64
          minimum: 0
          type: integer
        full:
          description: the node has no free space; the store may continue on the other replicas
          type: boolean
        lag:
          description: changes that the replica does not have yet
          pattern: ^[0-9]+$
          type: string
        name:
          type: string
        spare:
          description: The node keeps a standby replica, which has no vote, so that it can take over from a voter. The replica is complete unless it lags, is being received or has an error.
          type: boolean
        transfer:
          $ref: '#/components/schemas/StoreTransfer'
          description: only while the node receives a full replica
        waiting:
          description: messages of the node's clients that are being stored
          format: int64
          minimum: 0
          type: integer
      required:
        - behind_ms
        - bytes
        - changes
        - copy
        - fsync_p99_us
        - full
        - lag
        - name
        - waiting
      type: object
    StoreQuota:
      additionalProperties: false
      description: StoreQuota limits what a tenant may store. Messages beyond it are answered "full".
      properties:
        max_bytes:
          description: '0: no limit'
          pattern: ^[0-9]+$
          type: string
        tenant:
          description: 'empty: the default tenant; "*": each tenant that has no quota of its own'
          type: string
      required:
        - max_bytes
        - tenant
      type: object
    StoreQuotas:
      description: StoreQuotas reports what each tenant has stored, and may store.
      properties:
        max_bytes:
          description: 'quota of each tenant that has none of its own; 0: no limit'
          pattern: ^[0-9]+$
          type: string
        tenants:
          description: those with messages or a quota, by name
          items:
            $ref: '#/components/schemas/TenantUsage'
          type: array
      required:
        - max_bytes
        - tenants
      type: object
    StoreRule:
      description: StoreRule specifies how long messages are kept. The rule of a group overrides the rule of its tenant, which overrides the rule for everything. A limit of 0 is none.
      properties:
        age_seconds:
          description: older messages are deleted
          format: int64
          minimum: 0
          type: integer
        bytes:
          description: payloads of each conversation
          format: int64
          minimum: 0
          type: integer
        count:
          description: messages of each conversation
          format: int64
          minimum: 0
          type: integer
        group:
          description: 'left out: the rule is for the whole tenant'
          type: string
        tenant:
          description: 'left out, without a group: the rule is for everything'
          type: string
      type: object
    StoreStatus:
      description: StoreStatus describes the replicas of the stored conversations.
      properties:
        database:
          description: 'Database: a PostgreSQL database has the conversations, and backups of the cluster do not.'
          type: boolean
        nodes:
          description: all nodes; empty if no message was ever stored
          items:
            $ref: '#/components/schemas/StoreNode'
          type: array
        writer:
          description: 'name of the node that stores messages; empty: there is none'
          type: string
      required:
        - database
        - nodes
        - writer
      type: object
    StoreTransfer:
      description: StoreTransfer is the progress of a full replica on its way to a node.
      properties:
        missing_disk_bytes:
          description: the disk space that the node lacks for the rest; the transfer waits until this is 0
          pattern: ^[0-9]+$
          type: string
        received_bytes:
          pattern: ^[0-9]+$
          type: string
        total_bytes:
          pattern: ^[0-9]+$
          type: string
      required:
        - missing_disk_bytes
        - received_bytes
        - total_bytes
      type: object
    StoredMessage:
      description: StoredMessage is a message of a conversation.
      properties:
        at:
          description: among all changes
          pattern: ^[0-9]+$
          type: string
        data:
          allOf:
            - {}
          description: what its author has stored beside the payload
        edited:
          description: when its author last replaced the payload
          format: date-time
          type: string
        from:
          description: client id of the sender
          type: string
        imported:
          description: it was sent in another system, at this time
          type: boolean
        incomplete:
          description: it was ended because its author fell silent or failed
          type: boolean
        open:
          description: it is being streamed, and has the text so far
          type: boolean
        payload:
          description: text
          type: string
        payload_b64:
          description: in place of payload, if that is no text
          type: string
        reactions:
          description: sorted by key
          items:
            $ref: '#/components/schemas/Reaction'
          type: array
        recalled:
          description: the payload is gone
          type: boolean
        refs:
          description: messages that this one forwards
          items:
            $ref: '#/components/schemas/MessageRef'
          type: array
        seq:
          description: 'in the conversation: 1, 2, 3 and so on'
          pattern: ^[0-9]+$
          type: string
        stopped:
          description: it was ended by a stop
          type: boolean
        time:
          format: date-time
          type: string
        version:
          description: the last change that it includes, for the if_version of an edit
          pattern: ^[0-9]+$
          type: string
      required:
        - at
        - from
        - recalled
        - seq
        - time
      type: object
    StoredSession:
      description: StoredSession is the persistent session of an MQTT client.
      properties:
        bytes:
          description: of these messages
          pattern: ^[0-9]+$
          type: string
        dropped:
          description: messages that found the queue full
          pattern: ^[0-9]+$
          type: string
        queued:
          description: messages that the client has not acknowledged
          pattern: ^[0-9]+$
          type: string
        subscriptions:
          format: int64
          minimum: 0
          type: integer
      required:
        - bytes
        - dropped
        - queued
        - subscriptions
      type: object
    TenantUsage:
      description: TenantUsage is one tenant's part of the stored conversations.
      properties:
        bytes:
          description: payloads, and 100 bytes for each message
          pattern: ^[0-9]+$
          type: string
        max_bytes:
          description: 'the quota that applies; 0: no limit'
          pattern: ^[0-9]+$
          type: string
        messages:
          description: recalled ones included
          pattern: ^[0-9]+$
          type: string
        own:
          description: the quota was set for this tenant
          type: boolean
        tenant:
          description: 'empty: the default tenant'
          type: string
      required:
        - bytes
        - max_bytes
        - messages
        - own
        - tenant
      type: object
    TraceEvent:
      description: What happened to a message or a session.
      enum:
        - received
        - sent
        - refused
        - retried
        - arrived
        - queued
        - written
        - handling
        - handled
        - acknowledged
        - dropped
        - kept
        - told
        - login
        - close
        - replayed
        - missed
        - began
        - gap
        - heartbeat
        - end
      type: string
    TraceStep:
      description: 'TraceStep is one line of a trace: what happened to a message or to a session. The lines of one message follow each other in the order of cause and effect.'
      properties:
        ack:
          description: the acknowledgement that the sender waits for. A value of Ack, or one that a later release adds.
          type: string
          x-extensible-enum:
            - none
            - owner
            - client
        at:
          description: by the clock of the node that answers
          type: string
        client:
          description: whose session this is about
          type: string
        code:
          description: the outcome, or why a step failed
          minimum: 0
          type: integer
        count:
          description: 'of a broadcast: recipients reached; began: nodes'
          format: int64
          minimum: 0
          type: integer
        epoch:
          description: of the recipient's registration
          pattern: ^[0-9]+$
          type: string
        event:
          description: began, received, sent, refused, retried, arrived, queued, written, acknowledged, dropped, told, login, close, gap, heartbeat or end. A value of TraceEvent, or one that a later release adds.
          type: string
          x-extensible-enum:
            - received
            - sent
            - refused
            - retried
            - arrived
            - queued
            - written
            - handling
            - handled
            - acknowledged
            - dropped
            - kept
            - told
            - login
            - close
            - replayed
            - missed
            - began
            - gap
            - heartbeat
            - end
        from:
          description: the sender
          type: string
        holder:
          $ref: '#/components/schemas/Holder'
          description: of a slot that has logged in or ended
        id:
          description: of the message
          type: string
        kind:
          description: client, user, group and so on; says what to names. A value of RecipientKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - client
            - group
            - all
            - others
            - prefix
            - user
            - service
        node:
          description: where it happened
          type: string
        peer:
          description: the node that the message left for, or arrived from
          type: string
        reason:
          description: 'the name of the code; at the end: why the trace ends'
          type: string
        seq:
          description: 'of a stored message: its number in the conversation'
          pattern: ^[0-9]+$
          type: string
        size:
          description: of the payload in bytes; payloads are never shown
          type: integer
        status:
          description: 'at the end: the same as the reason of an error. A value of ErrorReason, or one that a later release adds.'
          type: string
          x-extensible-enum:
            - bad_request
            - unauthorized
            - forbidden
            - not_found
            - method_not_allowed
            - conflict
            - too_large
            - overloaded
            - internal
            - unavailable
            - timeout
            - version_mismatch
            - position_void
            - position_expired
            - not_author
            - stopped
        tenant:
          type: string
        text:
          description: explanation for people
          type: string
        to:
          description: as the sender wrote it, or the device
          type: string
      required:
        - event
      type: object
    TransferRequest:
      additionalProperties: false
      description: TransferRequest asks for another leader.
      properties:
        to:
          description: 'name or id of a voter; empty: the leader chooses'
          type: string
      type: object
    TransferResult:
      description: TransferResult names the leader after a transfer.
      properties:
        from:
          type: string
        leader:
          type: string
        term:
          pattern: ^[0-9]+$
          type: string
      required:
        - from
        - leader
        - term
      type: object
    UnreadCount:
      description: UnreadCount is a user's total of unread messages.
      properties:
        tenant:
          type: string
        unread:
          description: in all conversations that are not muted, as in the event kept
          format: int64
          minimum: 0
          type: integer
        user:
          type: string
      required:
        - tenant
        - unread
        - user
      type: object
    UpgradeResult:
      description: UpgradeResult reports the change of the feature level.
      properties:
        from:
          format: int64
          minimum: 0
          type: integer
        held_back_by:
          description: nodes that keep the level down
          items:
            type: string
          type: array
        level:
          description: agreed now
          format: int64
          minimum: 0
          type: integer
      required:
        - from
        - held_back_by
        - level
      type: object
    UserForgotten:
      description: UserForgotten reports what a deletion did.
      properties:
        direct:
          description: direct conversations whose messages were deleted
          format: int64
          minimum: 0
          type: integer
        groups:
          description: groups that the user left
          format: int64
          minimum: 0
          type: integer
        recalled:
          description: messages of the user in all groups
          format: int64
          minimum: 0
          type: integer
        tenant:
          type: string
        user:
          type: string
      required:
        - direct
        - groups
        - recalled
        - tenant
        - user
      type: object
    UserReaction:
      description: UserReaction is a key that one user has set.
      properties:
        key:
          type: string
        user:
          type: string
      required:
        - key
        - user
      type: object
    VerifyNode:
      description: VerifyNode is one node's part of a VerifyResult.
      properties:
        error:
          description: why the node gave no hash
          type: string
        hash:
          description: in hex; empty with an error
          type: string
        index:
          pattern: ^[0-9]+$
          type: string
        name:
          type: string
      required:
        - hash
        - index
        - name
      type: object
    VerifyResult:
      description: VerifyResult compares every node's table at one index.
      properties:
        agree:
          description: every node answered with the same hash
          type: boolean
        index:
          pattern: ^[0-9]+$
          type: string
        nodes:
          items:
            $ref: '#/components/schemas/VerifyNode'
          type: array
      required:
        - agree
        - index
        - nodes
      type: object
    VersionInfo:
      description: VersionInfo names the build.
      properties:
        arch:
          type: string
        commit:
          type: string
        feature_level:
          description: the highest that this build knows
          format: int64
          minimum: 0
          type: integer
        go:
          type: string
        node:
          type: string
        os:
          type: string
        protocol_version:
          format: int64
          minimum: 0
          type: integer
        version:
          type: string
      required:
        - arch
        - commit
        - feature_level
        - go
        - node
        - os
        - protocol_version
        - version
      type: object
    WaitingMessages:
      description: WaitingMessages counts an id's jobs, or the stored messages that its user has not marked as read, whichever are more. Unread messages in muted conversations do not count.
      properties:
        count:
          format: int64
          minimum: 0
          type: integer
        error:
          description: why they could not be counted
          type: string
        more:
          description: 'there may be more: at most 1,000 count in each of at most 5,000 conversations'
          type: boolean
        set_aside:
          description: messages that the id has set aside, which do not count as waiting; at most 1,000
          format: int64
          minimum: 0
          type: integer
      required:
        - count
      type: object
    Webhook:
      description: Webhook is the state of one back end, as one node sees it.
      properties:
        delivered:
          description: events
          pattern: ^[0-9]+$
          type: string
        dropped:
          description: events that never arrived
          pattern: ^[0-9]+$
          type: string
        failing:
          type: boolean
        failures:
          description: requests without a usable answer since the node started
          pattern: ^[0-9]+$
          type: string
        kind:
          description: events, login, friends, message or join. A value of WebhookKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - events
            - login
            - friends
            - message
            - join
        queued:
          description: events that wait
          format: int64
          minimum: 0
          type: integer
        took_ms:
          description: 'of the last request; 0: there was none in the last five minutes'
          format: int64
          minimum: 0
          type: integer
        url:
          description: 'without its query; empty: a function of a Go program'
          type: string
      required:
        - delivered
        - dropped
        - failing
        - failures
        - kind
        - queued
        - took_ms
        - url
      type: object
    WebhookEvent:
      description: WebhookEvent is one thing that happened. Skip the kinds of events that you do not know.
      properties:
        change:
          $ref: '#/components/schemas/Change'
          description: 'Of Change only: as the HTTP API''s feed has it.'
        client:
          type: string
        epoch:
          description: rises with each session of a client
          pattern: ^[0-9]+$
          type: string
        event:
          description: A value of WebhookEventKind, or one that a later release adds.
          type: string
          x-extensible-enum:
            - connected
            - disconnected
            - undeliverable
            - kept
            - change
            - publish
        from:
          description: 'of Undeliverable and Kept: the sender'
          type: string
        group:
          description: 'Of Kept only. empty: the message went to the user'
          type: string
        id:
          description: ID is the same when any node reports the same thing again. Remember it to deduplicate events.
          type: string
        message:
          description: 'of Undeliverable and Kept: the message id'
          type: string
        node:
          description: 'of the session; of Undeliverable: of the sender'
          type: string
        payload_b64:
          contentEncoding: base64
          description: in place of Text, if that is no text
          type: string
        publish:
          $ref: '#/components/schemas/PublishedMessage'
          description: Of Publish only.
        reason:
          type: string
        seq:
          pattern: ^[0-9]+$
          type: string
        tenant:
          type: string
        text:
          type: string
        time:
          description: on the clock of the reporting node
          format: date-time
          type: string
        truncated:
          description: Text or Payload has only the start of the message.
          type: boolean
        unread:
          description: Messages that the user has not read, for the badge.
          type: integer
      required:
        - client
        - event
        - id
        - node
        - tenant
        - time
      type: object
    WebhookEventKind:
      description: What a webhook reports.
      enum:
        - connected
        - disconnected
        - undeliverable
        - kept
        - change
        - publish
      type: string
    WebhookEvents:
      description: WebhookEvents is a batch of events.
      properties:
        events:
          items:
            $ref: '#/components/schemas/WebhookEvent'
          type: array
      required:
        - events
      type: object
    WebhookKind:
      description: What a node calls a back end for.
      enum:
        - events
        - login
        - friends
        - message
        - join
      type: string
    Zone:
      description: Zone is a group of nodes that may fail together.
      properties:
        may_fail:
          description: the cluster keeps working without it
          type: boolean
        name:
          type: string
        nodes_up:
          format: int64
          minimum: 0
          type: integer
        voters:
          format: int64
          minimum: 0
          type: integer
      required:
        - may_fail
        - name
        - nodes_up
        - voters
      type: object
  securitySchemes:
    bearer:
      scheme: bearer
      type: http
info:
  description: For back ends and operators, on any node's admin port. Back ends show an API key (imctl api key create), whose scopes x-scope names; the operators' token may do everything. In development mode neither is needed. A client asks GET /v1/assign without a token on the WebSocket port too. Answers and the bodies of webhooks may gain fields, and a field with x-extensible-enum may gain values.
  title: imroute
  version: "1"
openapi: 3.1.0
paths:
  /healthz:
    get:
      operationId: getHealth
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
          description: OK
      security: []
      summary: Whether this node's process is running
      x-scope: none
  /metrics:
    get:
      operationId: getMetrics
      responses:
        "200":
          content:
            text/plain:
              schema:
                type: string
          description: OK
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
      summary: Metrics of this node for Prometheus
      x-scope: metrics
  /readyz:
    get:
      operationId: getReadiness
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Readiness'
          description: OK
        "503":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Readiness'
          description: Service Unavailable
      security: []
      summary: Whether this node should be sent clients. With ?rollout, a node that has started also waits until the next one may stop
      x-scope: none
  /v1/api-keys:
    get:
      operationId: listApiKeys
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/APIKeyInfo'
                type: array
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: List API keys
      x-scope: admin
    post:
      operationId: createApiKey
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/APIKeyRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/APIKey'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Create an API key
      x-scope: admin
  /v1/api-keys/{id}:
    delete:
      operationId: revokeApiKey
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/APIKeyRevoked'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Revoke an API key, on every node that is up
      x-scope: admin
  /v1/assign:
    get:
      operationId: assignClient
      parameters:
        - in: query
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: transport
          schema:
            $ref: '#/components/schemas/AssignTransport'
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Assignment'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Where a client should connect
      x-scope: assign
  /v1/bans:
    get:
      operationId: listBans
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/Ban'
                type: array
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The bans of one tenant, or of all
      x-scope: kick
  /v1/bans/{client}:
    delete:
      operationId: unbanClient
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Lift a ban
      x-scope: kick
    put:
      operationId: banClient
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/BanRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Ban'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Disconnect a client or user and refuse their logins
      x-scope: kick
  /v1/caller:
    get:
      operationId: getCaller
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Caller'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
      summary: What the caller's token or API key may do
      x-scope: any
  /v1/changes:
    get:
      operationId: listChanges
      parameters:
        - in: query
          name: since
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: wait
          schema:
            type: number
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ChangePage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "410":
          $ref: '#/components/responses/Gone'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: 'The stored changes after the position since (0: the oldest that is left; now), in their order. With wait, the call waits up to 60 seconds for one'
      x-scope: history
  /v1/client-tokens:
    post:
      operationId: createClientToken
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ClientTokenRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClientToken'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Sign a login token
      x-scope: tokens
  /v1/cluster:
    get:
      operationId: getCluster
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClusterStatus'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The cluster as a whole
      x-scope: read
  /v1/cluster/backup:
    get:
      operationId: getBackup
      responses:
        "200":
          content:
            application/octet-stream:
              schema:
                format: binary
                type: string
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Settings, keys, bans, blocks and stored conversations, in one response
      x-scope: admin
    put:
      operationId: restoreBackup
      parameters:
        - in: query
          name: replace
          schema:
            type: boolean
      requestBody:
        content:
          application/octet-stream:
            schema:
              format: binary
              type: string
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Restore the backup in the body into an empty cluster; with replace, into any
      x-scope: admin
  /v1/cluster/give-up:
    delete:
      operationId: resumeCluster
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClusterChoice'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Undo prepareGiveUp, or have a cluster serve again that release 0.9.0 has stopped in favour of another one
      x-scope: admin
    post:
      operationId: giveUpCluster
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/GiveUpOffer'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ClusterChoice'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Have all nodes set their data aside and join another cluster with the same name and secret
      x-scope: admin
  /v1/cluster/give-up/prepare:
    post:
      operationId: prepareGiveUp
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GiveUpOffer'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Refuse durable changes until the cluster is given up or resumed, so that a backup has everything
      x-scope: admin
  /v1/cluster/protections/{protection}:
    delete:
      operationId: removeProtection
      parameters:
        - in: path
          name: protection
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove a recorded protection, so that nodes without its flag admit clients
      x-scope: admin
  /v1/cluster/rebalance:
    get:
      operationId: getRebalance
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Rebalance'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The progress of a rebalance
      x-scope: read
    post:
      operationId: startRebalance
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/RebalanceRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Rebalance'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Move clients gently until the nodes have about the same number
      x-scope: admin
  /v1/cluster/rotate:
    post:
      operationId: rotateSecret
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/RotateRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Have every node replace a secret. The old ones become invalid at once
      x-scope: admin
  /v1/cluster/settings:
    get:
      operationId: getSettings
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Settings'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The agreed settings
      x-scope: read
    put:
      operationId: changeSettings
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SettingsChange'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Settings'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Change settings
      x-scope: admin
  /v1/cluster/upgrade:
    post:
      operationId: upgradeCluster
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/UpgradeResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Raise the feature level to what every node knows
      x-scope: admin
  /v1/cursors/{name}:
    delete:
      operationId: deleteCursor
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Delete a saved position, if there is one
      x-scope: history
    get:
      operationId: getCursor
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FeedCursor'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The position of the feed that is saved under a name
      x-scope: history
    put:
      operationId: setCursor
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/FeedCursor'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Save a position of the feed under a name
      x-scope: history
  /v1/failed-messages:
    get:
      operationId: listFailedMessages
      parameters:
        - in: query
          name: client
          schema:
            type: string
        - in: query
          name: prefix
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FailedMessages'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of the stored messages that ids have set aside, or are still failing at
      x-scope: history
  /v1/failed-messages/discard:
    post:
      operationId: discardFailedMessages
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/FailedSelection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FailedCount'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Give up messages that are set aside; with the scope admin, also failing ones
      x-scope: history
  /v1/failed-messages/retry:
    post:
      operationId: retryFailedMessages
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/FailedSelection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FailedCount'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Try messages that are set aside again now; with the scope admin, also failing ones
      x-scope: history
  /v1/filters:
    get:
      operationId: listFilters
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FilterPage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a tenant's MQTT filters and shared subscriptions
      x-scope: groups
  /v1/group-defaults:
    get:
      operationId: getGroupDefaults
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupDefaults'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The access to groups that have no setting of their own
      x-scope: admin
    put:
      operationId: setGroupDefault
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/GroupDefault'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Set the default access to the groups of a tenant or of the cluster
      x-scope: admin
  /v1/groups:
    get:
      operationId: listGroups
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: all
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupPage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a tenant's groups; with all, also of those in the store that have nobody online
      x-scope: groups
  /v1/groups/{group}:
    delete:
      operationId: deleteGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Delete a group with its members, messages and data; may be retried
      x-scope: history
    get:
      operationId: getGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupSettings'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The settings and the data of a group
      x-scope: groups
    put:
      operationId: changeGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/GroupChange'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupSettings'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Change the access, history or data of a group; returns once that applies on all nodes
      x-scope: history
  /v1/groups/{group}/close:
    post:
      operationId: closeGroup
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/GroupCloseRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupClosed'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove all but the persistent members of a group
      x-scope: groups
  /v1/groups/{group}/members:
    get:
      operationId: listMembers
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: lasting
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/GroupMembers'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a group's members
      x-scope: groups
  /v1/groups/{group}/members/{user}:
    delete:
      operationId: removeMember
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: End a persistent membership
      x-scope: history
    put:
      operationId: addMember
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Make a user a persistent member of a group, online or not
      x-scope: history
  /v1/groups/{group}/muted/{user}:
    delete:
      operationId: unmuteMember
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Let a muted user send again
      x-scope: history
    put:
      operationId: muteMember
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Stop a user from sending to a group
      x-scope: history
  /v1/groups/{group}/writers/{user}:
    delete:
      operationId: removeWriter
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Stop a user from sending announcements
      x-scope: history
    put:
      operationId: addWriter
      parameters:
        - in: path
          name: group
          required: true
          schema:
            type: string
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Let a user send to a group that is for announcements
      x-scope: history
  /v1/ids/{client}:
    delete:
      operationId: deleteClientData
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeletedID'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove the state, the jobs and the schedules of an id, but not what it has sent; may be retried
      x-scope: admin
  /v1/import:
    post:
      operationId: importMessages
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ImportRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ImportResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Store messages of another system with their original times; may be retried
      x-scope: history
  /v1/jobs:
    get:
      operationId: listJobs
      parameters:
        - in: query
          name: state
          schema:
            $ref: '#/components/schemas/JobFilter'
        - in: query
          name: at
          schema:
            type: string
        - in: query
          name: key
          schema:
            type: string
        - in: query
          name: from
          schema:
            type: string
        - in: query
          name: client
          schema:
            type: string
        - in: query
          name: prefix
          schema:
            type: string
        - in: query
          name: kind
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Jobs'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of the jobs of an id, a prefix or a kind. state is all, waiting, failing, set_aside or failed
      x-scope: history
  /v1/jobs/discard:
    post:
      operationId: discardJobs
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JobSelection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FailedCount'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: End jobs as failed, also those that only wait
      x-scope: admin
  /v1/jobs/retry:
    post:
      operationId: retryJobs
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JobSelection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FailedCount'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Try jobs that are failing or set aside again now
      x-scope: admin
  /v1/kinds:
    get:
      operationId: listKinds
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Kinds'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The kinds of ids that the cluster has recorded, with the totals of their ids, states, jobs and schedules
      x-scope: read
  /v1/kinds/{pattern}:
    delete:
      operationId: removeKind
      parameters:
        - in: path
          name: pattern
          required: true
          schema:
            type: string
        - in: query
          name: force
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Free the names of a kind. Without force, that is refused while its ids have states or messages that wait
      x-scope: admin
    put:
      operationId: addKind
      parameters:
        - in: path
          name: pattern
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Kind'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Record a kind although people may have some of its names, so that a program can declare it
      x-scope: admin
  /v1/messages:
    post:
      operationId: sendMessage
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SendRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SendResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Send a message to a client, a group, a user or many
      x-scope: send
  /v1/messages/cancel:
    post:
      operationId: cancelMessage
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/KeyedMessage'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessageStatus'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Recall a stored message with a key, unless its recipient has started to handle it; may be retried
      x-scope: send
  /v1/messages/many:
    post:
      operationId: sendToMany
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/SendManyRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SendManyResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
      summary: Send a message to several clients
      x-scope: send
  /v1/messages/status:
    get:
      operationId: getMessageStatus
      parameters:
        - in: query
          name: to
          required: true
          schema:
            type: string
        - in: query
          name: key
          required: true
          schema:
            type: string
        - in: query
          name: from
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessageStatus'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Whether a stored message with a key waits, is done, has failed, has expired or was cancelled
      x-scope: send
  /v1/mqtt/publish:
    post:
      operationId: publishMqtt
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/PublishRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PublishResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Publish an MQTT message
      x-scope: send
  /v1/mqtt/retained:
    delete:
      operationId: deleteRetained
      parameters:
        - in: query
          name: topic
          schema:
            type: string
        - in: query
          name: filter
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Delete the retained MQTT message of a topic, or all that match a filter
      x-scope: history
    get:
      operationId: listRetained
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: filter
          schema:
            type: string
        - in: query
          name: payloads
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RetainedPage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a tenant's retained MQTT messages; with payloads, also their payloads and properties
      x-scope: history
  /v1/mqtt/retained/{topic}:
    get:
      operationId: getRetained
      parameters:
        - in: path
          name: topic
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RetainedMessage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The retained MQTT message of a topic, with its payload
      x-scope: history
  /v1/mqtt/sessions:
    get:
      operationId: listMqttSessions
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MQTTSessionPage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a tenant's persistent MQTT sessions
      x-scope: history
  /v1/mqtt/sessions/{client}:
    delete:
      operationId: deleteMqttSession
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Delete a persistent MQTT session with its queue and its will, and disconnect its client
      x-scope: history
  /v1/nodes:
    get:
      operationId: listNodes
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/Node'
                type: array
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: List the nodes
      x-scope: read
  /v1/nodes/{node}:
    delete:
      operationId: removeNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
        - in: query
          name: force
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Take a dead node out of the cluster, and revoke its login tokens
      x-scope: admin
    get:
      operationId: getNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/NodeDetail'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The status that one node reports
      x-scope: read
  /v1/nodes/{node}/demote:
    post:
      operationId: demoteNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
        - in: query
          name: force
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Node'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Make a node a non-voter
      x-scope: admin
  /v1/nodes/{node}/drain:
    post:
      operationId: drainNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DrainRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Node'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Empty a node, or cancel that
      x-scope: admin
  /v1/nodes/{node}/leave:
    post:
      operationId: leaveCluster
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
        - in: query
          name: force
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Node'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Have a node leave the cluster
      x-scope: admin
  /v1/nodes/{node}/promote:
    post:
      operationId: promoteNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Node'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Make a node a voter
      x-scope: admin
  /v1/nodes/{node}/restart:
    post:
      operationId: restartNode
      parameters:
        - in: path
          name: node
          required: true
          schema:
            type: string
        - in: query
          name: force
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Node'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Have a node move its clients and exit, so that its supervisor starts it again
      x-scope: admin
  /v1/openapi.yaml:
    get:
      operationId: getOpenapi
      responses:
        "200":
          content:
            application/yaml:
              schema:
                type: string
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
      summary: This description
      x-scope: any
  /v1/overview:
    get:
      operationId: getOverview
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Overview'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The cluster with the reports of all nodes, at most a second old
      x-scope: read
  /v1/pieces:
    post:
      operationId: appendToMessages
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/PiecesRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PieceResults'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Append to several open messages; may be retried
      x-scope: history
  /v1/presence:
    get:
      operationId: findPresence
      parameters:
        - in: query
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Presence'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Whether a client is online, whatever it is called
      x-scope: presence
    post:
      operationId: listPresence
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/PresenceRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PresenceList'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Who of several clients is online
      x-scope: presence
  /v1/presence/{client}:
    get:
      operationId: getPresence
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Presence'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Whether a client is online; one called count is asked for with GET /v1/presence
      x-scope: presence
  /v1/presence/count:
    get:
      operationId: countPresence
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/PresenceCount'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: How many clients and users are online, in one tenant or in all
      x-scope: read
  /v1/raft/peers:
    get:
      operationId: listRaftPeers
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RaftPeers'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The Raft configuration
      x-scope: read
  /v1/raft/snapshot:
    post:
      operationId: takeSnapshot
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SnapshotResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Write a snapshot on this node
      x-scope: admin
  /v1/raft/transfer:
    post:
      operationId: transferLeadership
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/TransferRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/TransferResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Hand leadership over
      x-scope: admin
  /v1/raft/verify:
    post:
      operationId: verifyTables
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/VerifyResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Compare the tables of all nodes
      x-scope: admin
  /v1/recent:
    get:
      operationId: getRecent
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Recent'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Clients, messages, delivery time and failures of the last hour
      x-scope: read
  /v1/requests:
    post:
      operationId: sendRequest
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Request'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Reply'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Send a request to a client, a held id or a service, and wait for the reply
      x-scope: send
  /v1/route:
    get:
      operationId: findRoute
      parameters:
        - in: query
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: consistency
          schema:
            $ref: '#/components/schemas/Consistency'
        - in: query
          name: all_nodes
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Route'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Route'
                  - $ref: '#/components/schemas/ErrorBody'
          description: Not Found
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Who owns a client, whatever it is called
      x-scope: read
  /v1/routes:
    get:
      operationId: listRoutes
      parameters:
        - in: query
          name: node
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: prefix
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: since
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RoutePage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of the routing table
      x-scope: read
  /v1/routes/{client}:
    get:
      operationId: getRoute
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: consistency
          schema:
            $ref: '#/components/schemas/Consistency'
        - in: query
          name: all_nodes
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Route'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/Route'
                  - $ref: '#/components/schemas/ErrorBody'
          description: Not Found
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Who owns a client; one called stats or watch is asked for with GET /v1/route
      x-scope: read
  /v1/routes/{client}/kick:
    post:
      operationId: kickClient
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/KickRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/KickResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Close the session of a device, or all sessions of a user
      x-scope: kick
  /v1/routes/check:
    post:
      operationId: checkRoutes
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/CheckRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CheckResult'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Compare the nodes' sessions with the table
      x-scope: admin
  /v1/routes/stats:
    get:
      operationId: getRouteStats
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/RouteStats'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Statistics of the routing table
      x-scope: read
  /v1/routes/watch:
    get:
      operationId: watchRoutes
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: client
          schema:
            type: string
        - in: query
          name: prefix
          schema:
            type: string
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                type: string
              x-itemSchema:
                $ref: '#/components/schemas/RouteEvent'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "429":
          $ref: '#/components/responses/Overloaded'
        "503":
          $ref: '#/components/responses/Unavailable'
      summary: 'Follow the table: one RouteEvent per line. The last one, event end, gives the reason, such as a revoked or expired API key'
      x-scope: read
  /v1/schedules:
    get:
      operationId: listSchedules
      parameters:
        - in: query
          name: client
          schema:
            type: string
        - in: query
          name: prefix
          schema:
            type: string
        - in: query
          name: kind
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Schedules'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of the messages that are scheduled for an id, a prefix or a kind
      x-scope: history
  /v1/schedules/discard:
    post:
      operationId: discardSchedules
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ScheduleSelection'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DiscardedSchedules'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove scheduled messages
      x-scope: admin
  /v1/services:
    get:
      operationId: listServices
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServicePage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a tenant's services
      x-scope: groups
  /v1/states:
    get:
      operationId: listStates
      parameters:
        - in: query
          name: client
          schema:
            type: string
        - in: query
          name: prefix
          schema:
            type: string
        - in: query
          name: kind
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/States'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: 'One page of the ids that have a state: all, those with a prefix, or those of a kind'
      x-scope: history
  /v1/states/{client}:
    get:
      operationId: getState
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/State'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The state of an id, without opening the id
      x-scope: history
    put:
      operationId: replaceState
      parameters:
        - in: path
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReplaceStateRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/State'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Replace the state of an id, and take the id from its holder
      x-scope: admin
  /v1/store:
    get:
      operationId: getStore
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/StoreStatus'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The replicas of the stored conversations
      x-scope: read
  /v1/store/loss:
    delete:
      operationId: acknowledgeStoreLoss
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Clear the report that the database has lost messages
      x-scope: admin
  /v1/store/quotas:
    delete:
      operationId: removeQuota
      parameters:
        - in: query
          name: tenant
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove the quota of a tenant, or with * that of each tenant without its own
      x-scope: admin
    get:
      operationId: listQuotas
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/StoreQuotas'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: What each tenant has stored, and may store
      x-scope: admin
    put:
      operationId: setQuota
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/StoreQuota'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Limit what a tenant may store
      x-scope: admin
  /v1/store/rules:
    delete:
      operationId: removeStoreRule
      parameters:
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: group
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove a rule, so that the next wider one applies
      x-scope: admin
    get:
      operationId: listStoreRules
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/StoreRule'
                type: array
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: How long messages are kept; without a rule, forever
      x-scope: admin
    put:
      operationId: setStoreRule
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/StoreRule'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: 'Limit how long messages are kept: all, those of a tenant, or those of a group'
      x-scope: admin
  /v1/store/verify:
    post:
      operationId: verifyStore
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/StoreCheck'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Read all replicas of the stored conversations completely, and compare them
      x-scope: admin
  /v1/tokens:
    get:
      operationId: listJoinTokens
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: '#/components/schemas/JoinTokenInfo'
                type: array
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: List join tokens
      x-scope: admin
    post:
      operationId: createJoinToken
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JoinTokenRequest'
        required: false
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/JoinToken'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Create a join token
      x-scope: admin
  /v1/tokens/{id}:
    delete:
      operationId: revokeJoinToken
      parameters:
        - in: path
          name: id
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Revoke a join token
      x-scope: admin
  /v1/trace:
    get:
      operationId: traceClient
      parameters:
        - in: query
          name: client
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
        - in: query
          name: seconds
          schema:
            type: integer
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                type: string
              x-itemSchema:
                $ref: '#/components/schemas/TraceStep'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "429":
          $ref: '#/components/responses/Overloaded'
        "503":
          $ref: '#/components/responses/Unavailable'
      summary: 'What happens to a client''s messages, logins and sessions: one TraceStep per line, for some seconds. The last line, event end, reports why the trace ends'
      x-scope: trace
  /v1/users/{user}/blocks:
    get:
      operationId: listBlocks
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/BlockList'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The users whom a user blocks
      x-scope: kick
  /v1/users/{user}/blocks/{with}:
    delete:
      operationId: unblockUser
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: End a block, if there is one
      x-scope: kick
    put:
      operationId: blockUser
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Make a user block another one, on every node
      x-scope: kick
  /v1/users/{user}/conversations:
    get:
      operationId: listConversations
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: since
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConversationList'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: A user's stored conversations that changed after since
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}:
    get:
      operationId: listMessages
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: query
          name: before
          schema:
            type: string
        - in: query
          name: after
          schema:
            type: string
        - in: query
          name: refs_of
          schema:
            type: string
        - in: query
          name: former
          schema:
            type: boolean
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessagePage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of a conversation; kind is user or group. With former, of the memberships that have ended
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/{seq}:
    delete:
      operationId: recallMessage
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Recall a message that the user has sent
      x-scope: history
    put:
      operationId: editMessage
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/EditRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Replace the payload of a message that the user has sent
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/{seq}/append:
    post:
      operationId: appendToMessage
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/AppendRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Add a piece to an open message of the user, end it, or stop it
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/{seq}/data:
    put:
      operationId: setMessageData
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DataRequest'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Replace the data of a message that the user has sent
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions:
    get:
      operationId: listReactions
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: query
          name: key
          schema:
            type: string
        - in: query
          name: cursor
          schema:
            type: string
        - in: query
          name: limit
          schema:
            type: integer
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ReactionPage'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: One page of who has reacted to a message
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/{seq}/reactions/{key}:
    delete:
      operationId: removeReaction
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: path
          name: key
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Remove a reaction of the user
      x-scope: history
    put:
      operationId: addReaction
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: path
          name: key
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Set a reaction of the user
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/{seq}/read:
    put:
      operationId: markRead
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: path
          name: seq
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Mark everything up to a message as read
      x-scope: history
  /v1/users/{user}/conversations/{kind}/{with}/preferences:
    put:
      operationId: setPreferences
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: path
          name: kind
          required: true
          schema:
            $ref: '#/components/schemas/ConversationKind'
        - in: path
          name: with
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/PreferenceChange'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Done'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Mute a conversation for the user, or set the user's own data for it
      x-scope: history
  /v1/users/{user}/export:
    get:
      operationId: exportUser
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                type: string
              x-itemSchema:
                $ref: '#/components/schemas/ExportLine'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: 'All that is stored of a user: one ExportLine per line. The last line of a complete export has the type end'
      x-scope: history
  /v1/users/{user}/history:
    delete:
      operationId: deleteUserData
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/UserForgotten'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: Delete what is stored of a user; may be retried
      x-scope: history
  /v1/users/{user}/unread:
    get:
      operationId: getUnread
      parameters:
        - in: path
          name: user
          required: true
          schema:
            type: string
        - in: query
          name: tenant
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/UnreadCount'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "404":
          $ref: '#/components/responses/NotFound'
        "409":
          $ref: '#/components/responses/Conflict'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
        "500":
          $ref: '#/components/responses/Internal'
        "503":
          $ref: '#/components/responses/Unavailable'
        "504":
          $ref: '#/components/responses/Timeout'
      summary: The user's total of unread messages, as a push has it
      x-scope: history
  /v1/version:
    get:
      operationId: getVersion
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/VersionInfo'
          description: OK
        "400":
          $ref: '#/components/responses/BadRequest'
        "401":
          $ref: '#/components/responses/Unauthorized'
        "403":
          $ref: '#/components/responses/Forbidden'
        "413":
          $ref: '#/components/responses/TooLarge'
        "429":
          $ref: '#/components/responses/Overloaded'
      summary: Build and name of this node
      x-scope: any
security:
  - bearer: []
webhooks:
  events:
    post:
      operationId: onEvents
      parameters:
        - description: t=UNIX,v1=HEX, where HEX is the HMAC-SHA256 of the time, a dot and the body
          in: header
          name: Imroute-Signature
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/WebhookEvents'
        required: true
      responses:
        2XX:
          description: Accepted
        "400":
          description: The node splits the batch, and drops the event that is refused alone
        "503":
          description: The node repeats the request, and drops nothing
      security: []
      summary: Events, posted to --webhook
      tags:
        - webhooks
  friends:
    post:
      operationId: onFriends
      parameters:
        - description: t=UNIX,v1=HEX, where HEX is the HMAC-SHA256 of the time, a dot and the body
          in: header
          name: Imroute-Signature
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/FriendsHookRequest'
        required: true
      responses:
        4XX:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/HookRefusal'
          description: Refused. 401, 407, 408, 425 and 429 count as a failure of the back end instead, and so does a 404 without a reason
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/FriendsHookAnswer'
          description: The friends
        "404":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/HookRefusal'
          description: With a reason, the client has no friends. Without one, the back end has failed
      security: []
      summary: A request for a client's friends, posted to --friends-webhook
      tags:
        - webhooks
  join:
    post:
      operationId: onJoin
      parameters:
        - description: t=UNIX,v1=HEX, where HEX is the HMAC-SHA256 of the time, a dot and the body
          in: header
          name: Imroute-Signature
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/JoinHookRequest'
        required: true
      responses:
        4XX:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/HookRefusal'
          description: Refused. 401, 407, 408, 425 and 429 count as a failure of the back end instead, and so does a 404 without a reason
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/JoinHookAnswer'
          description: Allowed, for a filter perhaps with the rooms that it matches
        "204":
          description: Allowed
      security: []
      summary: A join or subscription, posted to --join-webhook
      tags:
        - webhooks
  login:
    post:
      operationId: onLogin
      parameters:
        - description: t=UNIX,v1=HEX, where HEX is the HMAC-SHA256 of the time, a dot and the body
          in: header
          name: Imroute-Signature
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/LoginHookRequest'
        required: true
      responses:
        4XX:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/HookRefusal'
          description: Refused. 401, 407, 408, 425 and 429 count as a failure of the back end instead, and so does a 404 without a reason
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LoginHookAnswer'
          description: Allowed
      security: []
      summary: A login or renewal, posted to --login-webhook
      tags:
        - webhooks
  message:
    post:
      operationId: onMessage
      parameters:
        - description: t=UNIX,v1=HEX, where HEX is the HMAC-SHA256 of the time, a dot and the body
          in: header
          name: Imroute-Signature
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/MessageHookRequest'
        required: true
      responses:
        4XX:
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/HookRefusal'
          description: Refused. 401, 407, 408, 425 and 429 count as a failure of the back end instead, and so does a 404 without a reason
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MessageHookAnswer'
          description: Allowed, with another payload if the answer has one
        "204":
          description: Allowed
      security: []
      summary: A message, edit, reaction or piece, posted to --message-webhook
      tags:
        - webhooks
