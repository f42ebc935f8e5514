# This is Patroni's configuration for every node. The example replaces @NODE@, @ADDRESS@ and @FOLDER@.
scope: tour
name: "@NODE@"
restapi:
  listen: "@ADDRESS@:8008"
  connect_address: "@ADDRESS@:8008"
etcd3:
  hosts: 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
bootstrap:
  dcs:
    ttl: 20                       # A primary that has lost power keeps its role for this many seconds.
    loop_wait: 2
    retry_timeout: 9
    synchronous_mode: true        # A failover loses no acknowledged row.
    synchronous_node_count: 2     # Either replica can be promoted.
    postgresql:
      use_pg_rewind: true
      parameters: {wal_log_hints: "on"}
  initdb: [no-sync, {wal-segsize: "1"}, {encoding: UTF8}, {locale: C}]
postgresql:
  listen: 0.0.0.0:5432            # This includes the VIP.
  connect_address: "@ADDRESS@:5432"
  data_dir: "@FOLDER@/data"
  pgpass: "@FOLDER@/pgpass"
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  basebackup: [{checkpoint: fast}]
  parameters:
    unix_socket_directories: "@FOLDER@"
    vipd.node: "@NODE@"           # writer.py reads this to identify the server.
    shared_buffers: 16MB
    dynamic_shared_memory_type: mmap
  pg_hba:                         # These rules require no password. Do not use them in production.
    - local all all trust
    - host all,replication all 127.0.0.1/32 trust
    - host all,replication all 10.0.0.0/24 trust
watchdog:
  mode: "off"                     # The nodes of the example share one machine.
