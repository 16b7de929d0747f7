package kafkajvm

import "testing"

// TieredStorage returns the properties for Kafka that enable tiered storage in a temporary
// directory, with the plugin LocalTieredStorage.
func TieredStorage(t testing.TB) []string {
	t.Helper()
	return []string{
		"remote.log.storage.system.enable=true",
		"remote.log.storage.manager.class.path=" + get(t, "tiered").Jars + "/*",
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.metadata.manager.listener.name=PLAINTEXT",
		"remote.log.manager.task.interval.ms=200",
		"rsm.config.dir=" + t.TempDir(),
		"rlmm.config.remote.log.metadata.topic.replication.factor=1",
		"rlmm.config.remote.log.metadata.topic.min.isr=1",
		"rlmm.config.remote.log.metadata.topic.num.partitions=1",
	}
}
