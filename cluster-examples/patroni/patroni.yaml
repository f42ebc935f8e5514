# Patroni's file for every node. The tour replaces @NODE@, @ADDRESS@ and @FOLDER@.
scope: tour
name: "@NODE@"
restapi:
  listen: "@ADDRESS@:8008"
  connect_address: "@ADDRESS@:8008"
etcd3:
  hosts: 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
bootstrap:
  dcs:
    ttl: 20                       # for so long a primary without power keeps its role
    loop_wait: 2
    retry_timeout: 9
    synchronous_mode: true        # no acknowledged row is lost in a failover
    postgresql:
      use_pg_rewind: true
      parameters: {wal_log_hints: "on"}
  initdb: [no-sync, {wal-segsize: "1"}, {encoding: UTF8}, {locale: C}]
postgresql:
  listen: 0.0.0.0:5432            # includes the VIP
  connect_address: "@ADDRESS@:5432"
  data_dir: "@FOLDER@/data"
  pgpass: "@FOLDER@/pgpass"
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  basebackup: [{checkpoint: fast}]
  parameters:
    unix_socket_directories: "@FOLDER@"
    vipd.node: "@NODE@"           # tells writer.py which server it has reached
    shared_buffers: 16MB
    dynamic_shared_memory_type: mmap
  pg_hba:                         # only for a tour: no passwords
    - local all all trust
    - host all,replication all 127.0.0.1/32 trust
    - host all,replication all 10.0.0.0/24 trust
watchdog:
  mode: "off"                     # the nodes of the tour share one machine
