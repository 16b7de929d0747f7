# Generated from deploy/monitoring/alerts.go. The alerts are described in docs/reference/alerts.md.
groups:
  - name: moldau
    rules:
      - alert: MoldauPartitionsWithoutLeader
        expr: max by (cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions are offline"
          description: "These partitions have no leader, so clients cannot produce to them or consume from them. No replica that holds all acknowledged records is available. Run `moldau cluster status` to find the offline nodes, and start them. If a node is permanently lost, see the section Lost node in docs/how-to/recover-from-failures.md."
      - alert: MoldauBelowMinInsync
        expr: sum by (cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} partitions are below min.insync.replicas"
          description: "These partitions have fewer in-sync replicas than min.insync.replicas, so they reject writes with acks=all. Consumers can still read. Start the offline nodes. If all nodes are running, check the disks and the network of the lagging followers."
      - alert: MoldauNoActiveController
        expr: sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount) < 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No controller is active"
          description: "Topics cannot be created or changed, and no partition leaders can be elected. Partitions that have a leader keep working. Make sure that a majority of the voters are running and can reach each other. Run `moldau cluster quorum` against each voter. If that does not help, see the section Lost majority in docs/how-to/disaster-runbook.md."
      - alert: MoldauLogDirectoryFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has an offline log directory"
          description: "A write or fsync failed on the disk, and the node does not retry such failures. The replicas in the log directory are offline, and other nodes take over as leaders. Check the disk, and restart the node if the disk works again. Otherwise replace the disk or remove the directory from log.dirs. The node then replicates the missing data from the leaders. Keep the old disk until every partition has a leader."
      - alert: MoldauCopiesOutOfSync
        expr: sum by (cluster, instance) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} leads {{ $value }} under-replicated partitions"
          description: "At least one replica of these partitions is out of sync. Another failure may make them unavailable for writes. Usually a node is down or restarting. If all nodes are running, a follower is lagging: compare their disks on the Quorum and disk dashboard."
      - alert: MoldauDiskFull
        expr: moldau_disk_full > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.logdirectory }} on {{ $labels.instance }} is full"
          description: "The node rejects writes to the partitions in this log directory until space is available. No acknowledged records are lost. Free disk space, or lower retention.ms or retention.bytes for the largest topics. The Topics dashboard shows their sizes. If that does not help, see the section Full disk in docs/how-to/disaster-runbook.md."
      - alert: MoldauSyncsHang
        expr: moldau_disk_sync_running_ms > 1000
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "An fsync of {{ $labels.logdirectory }} on {{ $labels.instance }} has been running for {{ $value }} ms"
          description: "Acknowledgements are waiting for the disk. While the disk is stalled, the node transfers its partition leaderships to other nodes. Check the kernel log, and look for other processes that use the disk."
      - alert: MoldauGroupBehind
        expr: max by (cluster, group) (moldau_group_behind_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Consumer group {{ $labels.group }} is {{ $value | humanizeDuration }} behind"
          description: "The oldest record that the consumer group has not consumed is more than ten minutes old. A group without consumers keeps lagging until its offsets expire. Open the group in the console to see whether it is catching up and which member is assigned the lagging partition. Delete the group if it is no longer needed."
      - alert: MoldauGroupsRebalancing
        expr: sum by (cluster, instance) (moldau_groups{state=~"PreparingRebalance|CompletingRebalance|Assigning|Reconciling"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} coordinates {{ $value }} rebalancing groups"
          description: "For 15 minutes, at least one group of this coordinator has been rebalancing at every check. Partitions that are changing owners are not consumed. Find the groups with `moldau group list`. `moldau group describe --members` shows which members have not reached their target. Look for consumers that restart repeatedly or exceed max.poll.interval.ms."
      - alert: MoldauTenantStorage
        expr: max by (cluster, tenant) (moldau_tenant_storage_used_ratio) > 0.9
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Tenant {{ $labels.tenant }} uses over 90% of its storage limit"
          description: "The brokers reject writes to the tenant's topics with POLICY_VIOLATION when it reaches the limit. Its members can still read and delete. Run `moldau tenant usage`. Delete records or topics, lower their retention, or raise the limit with `moldau tenant update NAME --max-bytes SIZE`."
      - alert: MoldauEncryptionKeyUnavailable
        expr: moldau_encryption_key_unavailable > 0 or increase(moldau_encryption_key_errors_total[5m]) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot use an encryption key"
          description: "The node cannot use the master key or store the key ring, or it cannot encrypt or decrypt some records. The data is intact, but clients may get KAFKA_STORAGE_ERROR. Run `moldau keys status`, and read the log events encryption-key-unavailable and log-read-failed. Check the key server or the key file."
      - alert: MoldauEncryptionIncomplete
        expr: max by (cluster) (moldau_encryption_incomplete) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A change of the encryption keys is not complete"
          description: "Enabling encryption, a key rotation or shredding is waiting for some nodes. New records may be unencrypted, and the old master keys are still needed. Run `moldau keys status`. Start the nodes that it lists, or give them the master key."
      - alert: MoldauDeadLettersStuck
        expr: sum by (cluster, instance) (moldau_share_records{state="archiving"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} records on {{ $labels.instance }} are waiting for a dead-letter topic"
          description: "The broker cannot write the failed records of a share group to its dead-letter topic. The broker keeps trying, and the group's start offset does not advance. The log event dead-letters-failed names the group and the cause. The topic must exist and have errors.deadletterqueue.group.enable=true."
      - alert: MoldauNodeDown
        expr: up{job="moldau"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is unreachable"
          description: "Prometheus cannot scrape the node. Either the node is down, or the scrape's address, certificate or token is wrong. This alert also stands for the unreachable services on the same host. If the node is running, the page Status > Targets of Prometheus shows the error. If it has exited, its log shows the reason. If that does not help, see the section All disks lost in docs/how-to/disaster-runbook.md."
      - alert: MoldauServiceDown
        expr: up{job=~"console|registry|rest|connect|mirror|mirrormaker|sql|balancer"} == 0 unless max_over_time(up{optional="true"}[1d]) == 0 unless on (cluster, host) up{job="moldau",host!=""} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Service {{ $labels.job }} at {{ $labels.instance }} is unreachable"
          description: "Prometheus cannot scrape the service. Either the service is down, or the scrape's address, certificate or credentials are wrong. A target with the label optional is reported only if it was up within the last day. If a node with the same label host is down too, only MoldauNodeDown fires. The page Status > Targets of Prometheus shows the error. `moldau doctor` shows why a service of a node has exited. If you have removed the service, export the configuration again."
      - alert: MoldauServiceCrashed
        expr: increase(moldau_service_exits_total[10m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Service {{ $labels.service }} of {{ $labels.instance }} has exited"
          description: "A service that the node runs has crashed, was killed or could not start within the last ten minutes. The node restarts it. Search the node's log for `a service exited`, and read the lines before it. If the service ran out of memory, raise the node's memory limit or moldau.service.memory.bytes."
      - alert: MoldauServiceNotReady
        expr: moldau_service_unready > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Service {{ $labels.job }} at {{ $labels.instance }} is not ready"
          description: "The service is running, but is not ready for requests. Usually it cannot reach the cluster, or cannot read its state topic. The service's log and `moldau doctor` give the reason. Check the ACLs of the service's user."
      - alert: MoldauNodeCrashed
        expr: moldau_unclean_start > 0 and time() - process_start_time_seconds < 900
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has restarted after a crash"
          description: "The broker has started within the last 15 minutes, and its previous process did not shut down cleanly. Read the end of the previous process's log, and search the kernel log for an out-of-memory kill. Stop nodes with SIGTERM, and give them time to exit."
      - alert: MoldauProcessRestarting
        expr: changes(process_start_time_seconds[15m]) > 2 and up{job=~"moldau|console|registry|rest|connect|mirror|mirrormaker|sql|balancer"}
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Process {{ $labels.job }} at {{ $labels.instance }} keeps restarting"
          description: "The node or service has restarted at least three times in 15 minutes. It may never be down for long enough to raise another alert. Its log shows why it exits."
      - alert: MoldauScrapeReduced
        expr: moldau_scrape_reduced > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Prometheus may not read all metrics of {{ $labels.job }} at {{ $labels.instance }}"
          description: "The scrape has no credentials, or its user may not describe the cluster. The service reports totals, so other alerts show (hidden) instead of the name of a connector, query or topic. Give the scrape a token or a user. See the section Secure the metrics in docs/how-to/monitor-with-prometheus.md."
      - alert: MoldauClustersShareLabel
        expr: sum by (cluster) (kafka_controller_kafkacontroller_activecontrollercount) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} clusters have the same label"
          description: "Several active controllers have the same value of the label cluster, or none. A healthy cluster can then hide the failure of another one. Give each cluster its own value. See the section Monitor several clusters in docs/how-to/monitor-with-prometheus.md."
      - alert: MoldauCertificateExpiring
        expr: moldau_certificate_not_after_seconds - time() < 14 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days"
          description: "Clients, other nodes and Prometheus will reject the listener's certificate when it has expired. Replace the certificate's file. The node reloads it without a restart."
      - alert: MoldauPeerUnreachable
        expr: moldau_unreachable_brokers > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} running brokers"
          description: "The broker cannot connect to the inter-broker listener of a broker that is in service. The controller moves leaderships away from one end of the link. Run `moldau doctor`, which names the address. Check the firewall, the routes and advertised.listeners. See the section Unreachable broker in docs/how-to/handle-a-half-broken-host.md."
      - alert: MoldauControllerUnreachable
        expr: moldau_unreachable_controllers > 0 unless on (cluster) (up{job="moldau"} == 0)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} controllers"
          description: "A controller does not respond to the broker's heartbeats, although no monitored node is down. The quorum may not survive another failure. The broker's /readyz names the address. Check the firewall and the routes. If the controller was removed, run `moldau cluster quorum unregister ID`. See the section Unreachable controller in docs/how-to/handle-a-half-broken-host.md."
      - alert: MoldauBrokerCutOff
        expr: moldau_broker_cut_off > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} is cut off from the cluster"
          description: "The broker reaches no active controller. It names no leaders for replicated partitions, so that its clients move to other brokers. Check the network between this host and the controllers. If the other nodes are down, start them. See the section Cut-off broker in docs/how-to/handle-a-half-broken-host.md."
      - alert: MoldauBrokerDemoted
        expr: moldau_broker_demoted > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is demoted because it is slow or unstable"
          description: "The broker's disk or network is much slower than that of its peers, or the broker keeps failing. The broker has left the ISRs that can spare it, so those partitions have one in-sync replica less. Run `moldau doctor`, which shows the cause. Repair or replace the disk or the network link. See the section Slow broker in docs/how-to/handle-a-half-broken-host.md."
      - alert: MoldauBackupOld
        expr: max by (cluster) (moldau_backup_age_seconds) > 300 + max by (cluster) (moldau_backup_interval_seconds or 0 * moldau_backup_age_seconds)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The newest whole backup is {{ $value | humanizeDuration }} old"
          description: "A whole backup is more than five minutes overdue. A restore would lose everything that was written since the last one. Run `moldau backup status`, which shows the cause. Start the offline brokers, or restore the access to the object store. If that does not help, see the section Lost store in docs/how-to/disaster-runbook.md."
      - alert: MoldauBackupVerificationFailed
        expr: max by (cluster) (moldau_backup_verification_failed) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A backup failed its verification"
          description: "A restore point needs an object that is missing or corrupt, or the broker could not read it with the store and the key ring. While new restore points are damaged, the newest whole one and all later ones do not expire. Run `moldau backup status`, which shows the cause. Find out what changes the store, for example a lifecycle rule. Put a lost tiered object back, or run `moldau store rebuild` for its topic. Then run `moldau backup now` and `moldau backup verify`. If that does not help, see the section Lost manifest in docs/how-to/disaster-runbook.md."
      - alert: MoldauRetentionPaused
        expr: max by (cluster) (moldau_retention_paused) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Retention is paused"
          description: "A restore has set moldau.retention.paused. Time and size limits delete no records, so the disks will fill. Check the topics' retention, and then run `moldau config alter broker --delete moldau.retention.paused`."
      - alert: MoldauCorruptionFound
        expr: increase(moldau_corruption_found_total[1h]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} found corrupt data in a log"
          description: "The broker repairs the replica automatically if a good copy exists. The disk may be failing. The log event corruption-found names the log directory. Check that disk and the kernel log. See docs/how-to/repair-corrupt-replicas.md."
      - alert: MoldauCorruptionNotRepaired
        expr: moldau_corruption_replicas > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has corrupt replicas that it has not repaired"
          description: "Some records have fewer good copies than the replication factor. Look for the log events repair-failed and no-good-copy. See docs/how-to/repair-corrupt-replicas.md."
      - alert: MoldauNoGoodCopy
        expr: moldau_corruption_missing_offsets > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has corrupt records of which no good copy is available"
          description: "Consumers that reach these offsets cannot continue. All other offsets remain readable. The log event no-good-copy and `moldau topic verify` list the offsets. Start any offline replica. See docs/how-to/repair-corrupt-replicas.md. If that does not help, see the section No good copy in docs/how-to/disaster-runbook.md."
      - alert: MoldauSchemaViolations
        expr: increase(moldau_schema_violations_total{outcome="rejected"}[15m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Topic {{ $labels.topic }} rejects records that fail schema validation"
          description: "A producer sends invalid records. The valid records in the same batches are rejected too. The metric moldau_schema_client_violations_total and the topic's page in the console name the clients. See docs/how-to/validate-schemas.md."
      - alert: MoldauSchemaLookupsFailing
        expr: moldau_schema_lookups_failing > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot look up schemas"
          description: "Producers cannot write records with a schema that the broker does not know yet. The log event schema-lookups-failing has the cause. See docs/how-to/validate-schemas.md."
      - alert: MoldauMoveStalled
        expr: moldau_move_remaining_bytes > 0 and resets(moldau_move_remaining_bytes[5m]) == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The replica moves from {{ $labels.instance }} make no progress"
          description: "The number of bytes that the broker still has to copy does not decrease. The target broker may be offline, or the throttle may be lower than the write rate. Run `moldau topic reassign --status`. Start the target broker, raise the throttle, or cancel the moves with `moldau topic reassign --cancel`."
      - alert: MoldauMirrorStopped
        expr: sum by (cluster, mirror, topic) (moldau_mirror_partitions{state="stopped"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Mirror {{ $labels.mirror }} has stopped copying {{ $labels.topic }}"
          description: "The source topic was deleted, recreated or truncated, or it deleted records before they were copied. The mirror does not skip records, so the affected partitions no longer follow. Run `moldau mirror status` for the reason, and see the section Stopped partitions in docs/how-to/mirror-a-cluster.md. If that does not help, see the section Deleted topic with a standby in docs/how-to/disaster-runbook.md."
      - alert: MoldauMirrorLag
        expr: max by (cluster, mirror) (moldau_mirror_lag_seconds) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Mirror {{ $labels.mirror }} is {{ $value | humanizeDuration }} behind"
          description: "A partition has not had all records of its source for five minutes. A failover would lose the records that were written since then. Run `moldau mirror status`. Check the link if partitions are retrying. If they are following, raise buffer.bytes or start another instance. If that does not help, see the section Lost site in docs/how-to/disaster-runbook.md."
      - alert: MoldauMirrorProblems
        expr: sum by (cluster, mirror) (moldau_mirror_problems) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Mirror {{ $labels.mirror }} has {{ $value }} problems"
          description: "The mirror cannot copy some topics, configurations, group offsets or ACLs, or it may have missed tombstones. Run `moldau mirror status`, which lists the problems."
      - alert: MoldauMirrorDown
        expr: count by (cluster, mirror) (last_over_time(moldau_mirror_problems{mirror!="(hidden)"}[1d])) unless count by (cluster, mirror) (moldau_mirror_problems)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No instance of mirror {{ $labels.mirror }} is running"
          description: "Prometheus has scraped this mirror within the last day, but now reaches none of its instances. Its topics are probably not being copied. Start the mirror. If you have removed it after a promotion, silence this alert for a day."
      - alert: MoldauMirrorMakerStopped
        expr: sum by (cluster, flow) (moldau_mirrormaker_partitions{state="stopped"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Flow {{ $labels.flow }} has stopped {{ $value }} partitions"
          description: "The source has lost records that were not copied, or a cluster rejects the flow's requests. The flow skips nothing, and the other partitions continue. Run `moldau mirror status` on the target, which shows the reason. See the section Stopped partitions in docs/how-to/run-mirrormaker.md."
      - alert: MoldauMirrorMakerLag
        expr: max by (cluster, flow) (moldau_mirrormaker_lag_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Flow {{ $labels.flow }} is {{ $value | humanizeDuration }} behind"
          description: "The target is missing records that are more than ten minutes old. The source's retention may delete them before they are copied. Check the link and its bandwidth limit. Raise the retention of the source's topics if the delay will last."
      - alert: MoldauMirrorMakerFailing
        expr: max by (cluster, flow) (moldau_mirrormaker_problems) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Flow {{ $labels.flow }} has {{ $value }} failing activities"
          description: "The flow cannot reach a cluster, or it cannot copy checkpoints, group offsets, configurations or ACLs. It keeps trying. Read the log of `moldau mirror maker`, which names the activity and the cause."
      - alert: MoldauStoreUnavailable
        expr: min by (cluster, instance) (moldau_tier_disk_seconds_left) and on (cluster, instance) moldau_store_up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store, and its disks will last {{ $value | humanizeDuration }}"
          description: "The broker cannot upload records or read uploaded records. Writes and replication continue until a disk is full. The forecast assumes the recent write rate. The log event store-unavailable shows the cause. See the section Troubleshooting in docs/how-to/tiered-storage.md. If that does not help, see the section Lost store in docs/how-to/disaster-runbook.md."
      - alert: MoldauTierUploadsLate
        expr: max by (cluster, instance) (moldau_tier_upload_lag_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "An upload on {{ $labels.instance }} is {{ $value | humanizeDuration }} late"
          description: "A tiered partition has records to upload, but has not completed an upload for ten minutes. The records stay on disk until then. Run `moldau topic storage`, and look for the log event tier-update-failed. See the section Troubleshooting in docs/how-to/tiered-storage.md."
      - alert: MoldauTierObjectDamaged
        expr: increase(moldau_tier_damaged_reads_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found a missing or corrupt object"
          description: "Consumers that reach the records in this object get KAFKA_STORAGE_ERROR and cannot continue. The log event tier-read-failed names the object. See the section Troubleshooting in docs/how-to/tiered-storage.md. If that does not help, see the section Lost manifest in docs/how-to/disaster-runbook.md."
      - alert: MoldauTierUnconfirmedRemoval
        expr: increase(moldau_tier_unconfirmed_removals_total[1h]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} removed segments that the object store could not confirm"
          description: "A disk is 80% full during an outage of the store, so the broker removed segments whose upload was committed. Their records are lost if the store has lost their objects and no other replica has them. Add disk space, and restore the access to the store. Then run `moldau store rebuild` for the topics in the log event tier-unconfirmed-segments-removed. See the section Troubleshooting in docs/how-to/tiered-storage.md. If that does not help, see the section Lost store in docs/how-to/disaster-runbook.md."
      - alert: MoldauTierRecordsSetAside
        expr: sum by (cluster, topic) (moldau_tier_set_aside_objects) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Topic {{ $labels.topic }} has lost records, which are set aside"
          description: "The object store had records beyond the end of the log, after a restore, a recovery of the quorum or an unclean election. Consumers do not receive them. Produce the records that you need again, and then delete their objects. See the section Records that are set aside in docs/how-to/tiered-storage.md."
      - alert: MoldauStorePathFallback
        expr: max by (cluster, instance) (max_over_time(moldau_replication_store_fallback_seconds[2m])) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} replicates over the network instead of the object store"
          description: "The object store fails or is too slow for the topics with moldau.replication.path=store. Their records are safe, but their traffic between zones is billed. The log event store-path-fallback shows the cause. See the section Troubleshooting in docs/how-to/reduce-traffic-between-zones.md."
      - alert: MoldauBundleDeletionsFail
        expr: moldau_replication_store_deletions_failing > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot delete the bundles of replication"
          description: "Expired bundles stay in the object store. They are billed, and keep records beyond their retention. The log event bundle-deletion-failed shows the cause. See the section Troubleshooting in docs/how-to/reduce-traffic-between-zones.md."
      - alert: MoldauCredentialFailing
        expr: moldau_credential_failing > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot obtain or renew a credential"
          description: "A token service or key server is unavailable, or rejects the process. The label owner names the store, the master key or a connector. The process uses its last token until that expires, but a restart would fail or wait. The log message `a credential is failing` has the cause and the remedy. Do not restart nodes while their master key is failing. See docs/how-to/identity.md."
      - alert: MoldauCredentialExpiring
        expr: moldau_credential_remaining_seconds < 7 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A credential of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "A credential that the process cannot renew expires within seven days. It is a Vault token or secret ID, the certificate of an Azure application, or a token whose renewal is failing. Replace the credential, or use a login that needs no stored secret. See docs/how-to/identity.md."
      - alert: MoldauShareDeadLetters
        expr: sum by (cluster) (increase(moldau_share_dead_letters_total[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Share groups write dead letters"
          description: "Consumers have rejected records, or records have reached their delivery limit. Their jobs were not done. Read the topics TOPIC-share-dlq, or the dead-letter topics that the groups name. Fix the cause, and run `moldau topic redrive` before retention removes the records."
      - alert: MoldauShareOrderStalled
        expr: max by (cluster, group, topic) (moldau_share_order_stalled_seconds) > 60
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Share group {{ $labels.group }} receives no new records from {{ $labels.topic }}"
          description: "The group is ordered by key, and a partition has reached a limit such as moldau.share.order.waiting.max. One incomplete record now holds up all keys of that partition. Run `moldau group describe GROUP --waiting` to find the record and its consumer. Then see the section Find what blocks a key in docs/how-to/use-a-topic-as-a-queue.md."
      - alert: MoldauConnectTaskFailed
        expr: sum by (cluster, connector) (moldau_connect_task_status{status=~"failed|restarting"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Connector {{ $labels.connector }} has {{ $value }} failed tasks"
          description: "A task has failed and has not recovered. It delivers no records, and its offsets do not advance. Run `moldau connector status NAME` to see the error. Fix the cause, or see docs/how-to/handle-connector-errors.md to skip the record."
      - alert: MoldauConnectorFailed
        expr: max by (cluster, connector) (moldau_connect_connector_status{status="failed"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Connector {{ $labels.connector }} cannot start its tasks"
          description: "The leader cannot generate the tasks for the connector's current configuration. Run `moldau connector status NAME` to see the error, and correct the configuration."
      - alert: MoldauConnectTaskRetrying
        expr: sum by (cluster, connector) (moldau_connect_task_retrying) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Connector {{ $labels.connector }} has {{ $value }} tasks that are retrying"
          description: "A task receives transient errors from its external system and makes no progress. Run `moldau connector status NAME` to see the error, and check the external system."
      - alert: MoldauConnectTaskStalled
        expr: sum by (cluster, connector) (moldau_connect_task_stalled) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Connector {{ $labels.connector }} has {{ $value }} tasks that make no progress"
          description: "A task waits for an external system that does not respond, or keeps losing its partitions before it can commit. Run `moldau connector status NAME` to see the reason, and check the external system. For a slow sink, see docs/how-to/run-connect.md."
      - alert: MoldauConnectTaskProblem
        expr: sum by (cluster, connector) (moldau_connect_task_problems) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Connector {{ $labels.connector }} reports {{ $value }} problems"
          description: "A task is running, but does not do all of its work. For example, it cannot capture one of its tables. Run `moldau connector status NAME` to see the problems and their causes."
      - alert: MoldauConnectRecordsSkipped
        expr: sum by (cluster, connector) (increase(moldau_connect_skipped_records_total{reason="error"}[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Connector {{ $labels.connector }} skips failed records"
          description: "With errors.tolerance=all and no dead letter queue, the destination does not receive these records. Search the worker's log for `skipping a record`. For a sink, set errors.deadletterqueue.topic.name to keep the records."
      - alert: MoldauConnectDeadLetters
        expr: sum by (cluster, connector) (increase(moldau_connect_dead_letters_total[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "Connector {{ $labels.connector }} writes dead letters"
          description: "The sink cannot convert or write some records, and stores them in its dead letter queue. Read the dead letter queue and fix the cause. Then redrive the records in the console."
      - alert: MoldauConnectSinkLag
        expr: sum by (cluster, connector) (moldau_connect_sink_lag_records) > 100000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Sink {{ $labels.connector }} is more than 100,000 records behind"
          description: "The sink is slow, paused or failed. Retention can delete records before the sink reads them. Check the state of its tasks and the destination, or increase tasks.max. Raise the threshold for an S3 sink with a large flush.size."
      - alert: MoldauConnectSourceLag
        expr: max by (cluster, connector) (moldau_connect_source_lag_seconds) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Source {{ $labels.connector }} is {{ $value | humanizeDuration }} behind"
          description: "The source reads changes more than ten minutes after they were made. Look for a large transaction in the database, and check the worker's CPU and its connection to the brokers."
      - alert: MoldauConnectRetainedWAL
        expr: max by (cluster, connector) (moldau_connect_retained_wal_bytes) > 10 * 1024^3
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The replication slot of {{ $labels.connector }} retains more than 10 GiB of WAL"
          description: "PostgreSQL keeps the write-ahead log until the connector confirms it. The database stops when its disk is full. Restore the connector, or drop the slot if the connector is no longer needed. A paused or stopped connector does not report this metric, so also set max_slot_wal_keep_size."
      - alert: MoldauTableNearRetention
        expr: max by (cluster, connector) (moldau_connect_table_near_retention) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Retention may delete records before {{ $labels.connector }} has copied them"
          description: "The table of a topic lacks records that have used half of their retention. Raise the topic's retention until the table has caught up. `moldau table list` shows its state."
      - alert: MoldauTablesUnmanaged
        expr: max by (cluster) (moldau_connect_table_manager_failures) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Connect cannot start or stop the tables of topics"
          description: "The leader cannot read the topics' properties, or cannot change the connectors. Search the log of the leading worker for `cannot manage the tables of topics`."
      - alert: MoldauSQLQueryFailed
        expr: max by (cluster, query) (moldau_sql_query_failed) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "SQL query {{ $labels.query }} has failed"
          description: "A persistent query has failed on at least one server, and its restarts fail too. Run `EXPLAIN` with the query's ID to see its errors, and fix the cause. The query then resumes at its last commit."
      - alert: MoldauSQLQueryOwnerDenied
        expr: max by (cluster, query) (moldau_sql_query_owner_denied) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "SQL query {{ $labels.query }} is paused for its owner"
          description: "The owner of a persistent query has lost access to one of its topics, or has been removed. Run `EXPLAIN` with the query's ID to see the cause. Then change the owner with `ALTER QUERY`, restore the access, or terminate the query."
      - alert: MoldauSQLQueryRetrying
        expr: sum by (cluster, query) (increase(moldau_sql_query_failures_total[5m])) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "SQL query {{ $labels.query }} keeps retrying"
          description: "A persistent query repeatedly restarts or retries, for example because a topic or the schema registry is unavailable. Run `EXPLAIN` with the query's ID to see its errors."
      - alert: MoldauSQLRecordsSkipped
        expr: sum by (cluster, query) (increase(moldau_sql_query_processing_errors_total[10m])) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "SQL query {{ $labels.query }} cannot process some records"
          description: "The query skips records that it cannot decode or encode, and an expression that fails yields NULL. Run `EXPLAIN` with the query's ID, or read the processing log. See docs/how-to/run-sql.md."
      - alert: MoldauSQLQueryLag
        expr: sum by (cluster, query) (moldau_sql_query_lag_records) > 100000
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "SQL query {{ $labels.query }} is more than 100,000 records behind"
          description: "The query processes records more slowly than they arrive. Retention can delete records before the query reads them. Check the CPU of the SQL servers. A query uses one core per server, so add servers, up to the number of partitions."
      - alert: MoldauSQLServerDegraded
        expr: moldau_sql_degraded > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "SQL server {{ $labels.instance }} does not follow the command topic"
          description: "The server cannot apply a command, usually because a newer release wrote it. Its queries keep running, but it rejects changes and its catalog is outdated. The server's log names the command and the cause. Upgrade the server to the release of the other servers."
      - alert: MoldauBalancerBlocked
        expr: max by (cluster) (moldau_balancer_finding_blocked unless (moldau_balancer_finding_blocked{kind="dead-broker"} and on (cluster) up{job="moldau"} == 0)) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The balancer cannot solve a problem of the cluster"
          description: "A broker is dead or a disk is filling up, and no plan moves all affected replicas. While MoldauNodeDown fires, this alert omits dead brokers. The console's Balance page gives the reason. Usually the cluster needs another broker or more disk space."
      - alert: MoldauBalancerWaiting
        expr: max by (cluster) (moldau_balancer_finding{kind=~"dead-broker|full-disk"}) > 0 unless max by (cluster) (moldau_balancer_task_running + on (cluster, instance) max by (cluster, instance) (moldau_balancer_finding_blocked)) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "An urgent plan of the balancer is waiting"
          description: "A broker is dead or a disk is filling up. The balancer only proposes, is outside its time windows, or is pausing after a failed or stopped task. Review the plan on the console's Balance page, and execute it."
      - alert: MoldauBalancerTaskFailed
        expr: max by (cluster) (moldau_balancer_last_task_failed) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The balancer's latest task has failed"
          description: "At least one move was rejected or made no progress. The alert ends when a later task ends without a failure. The console's Balance page and the balancer's log name the partition and the cause."
      - alert: MoldauBalancerStale
        expr: moldau_balancer_sample_age_seconds > 600
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Balancer {{ $labels.instance }} cannot read the cluster"
          description: "The instance has not read the state and load of the cluster for ten minutes, so it notices no problems. Its log gives the cause. Check its ACLs, and that it can reach every broker."
