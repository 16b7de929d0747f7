package lint

// layers lists the layers from the top down. A package may import the packages of its own layer and
// of lower layers, unless forbiddenImports has a rule against it. An entry includes the subpackages that
// have no entry of their own, except that each package below broker must be placed explicitly.
//
// This table is policy. If it rejects an import, move the code or pass the dependency in from above.
// docs/ARCHITECTURE.md shows the same table, and a test compares the two.
var layers = [...]struct {
	name     string
	packages []string
}{
	{"Programs", []string{
		"cmd", "connect/command", "deploy", "tests", "bench", "tools", "internal/lint",
	}},
	{"Simulator", []string{
		"sim",
	}},
	{"Services", []string{
		"registry", "connect", "console", "sql", "mirror", "balancer", "rest",
	}},
	{"Libraries", []string{
		"service", "streams", "serde", "connect/sdk",
	}},
	{"Cluster clients", []string{
		"internal/client/clikit", "internal/client/declare", "internal/client/admin", "internal/client/balance", "internal/client/health", "internal/client/mirroring",
		"internal/client/kafkaclient", "secure",
	}},
	{"Node", []string{
		"broker", "broker/internal/bootstrap", "broker/internal/status", "broker/internal/convert",
		"broker/remote/backup", "broker/cluster/courier", "broker/cluster/prober", "broker/cluster/quorum/quorumtest",
	}},
	{"Requests", []string{
		"broker/request/api", "broker/request/access", "broker/request/internal/fetchsession", "broker/storage/consumerread", "broker/request/server", "broker/cluster/quorum",
		"broker/cluster/uplink", "broker/partition/fetcher", "broker/partition/relay", "broker/coordinator/share/leader", "broker/partition/repair",
		"broker/remote/tier", "broker/request/validation", "broker/request/internal/errorresponse", "broker/observe", "broker/dump",
	}},
	{"Shards and storage", []string{
		"broker/partition/shard", "broker/partition/cleaner", "broker/storage/seglog/logdir", "broker/cluster/raftmeta", "broker/cluster/identity",
		"broker/metadata/metaimage/published", "broker/cluster/keyring", "broker/cluster/reseal", "broker/storage/tail", "broker/storage/witness",
	}},
	{"State machines", []string{
		"broker/partition/replica", "broker/cluster/controller", "broker/partition/coord", "broker/coordinator/group", "broker/coordinator/txn", "broker/policy/quota",
		"broker/coordinator/share", "broker/remote/tier/policy", "broker/policy/tenancy",
		"broker/policy/telemetry", "broker/metadata/keystate", "broker/cluster/peerhealth", "broker/partition/relay/bundle", "broker/partition/relay/receive",
	}},
	{"Broker data", []string{
		"broker/storage/seglog", "broker/storage/batch", "broker/metadata/metaimage", "broker/metadata/metarecord", "broker/config",
		"broker/partition/groupconfig", "broker/remote/tier/format", "broker/storage/seal", "broker/storage/responsemem", "broker/policy/sasl",
		"broker/event", "broker/storage/buffer", "broker/kafka", "broker/metadata/historyid", "broker/metadata/leaderracks",
	}},
	{"I/O and protocols", []string{
		"disk", "net", "clock/sysclock", "clock/simclock", "clock/manual", "clock/clocktest", "acl", "audit",
		"internal/httpclient", "internal/profiling", "internal/protocol", "internal/security", "internal/testkit",
	}},
	{"Foundations", []string{
		"clock", "disk/vfs", "net/transport", "internal/base", "internal/codec", "internal/java", "internal/simhook",
		"linearizability", "docs", "internal/manual",
	}},
}
