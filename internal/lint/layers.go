package lint

// layers lists the layers from the top down. A package may import the packages of its own layer and
// of lower layers, unless forbiddenImports has a rule against it. An entry includes the subpackages that
// have no entry of their own, except that each directory in broker must be placed explicitly.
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
		"sim", "broker/brokertest",
	}},
	{"Services", []string{
		"registry", "connect", "console", "sql", "mirror", "balancer", "rest",
	}},
	{"Libraries", []string{
		"internal/service", "streams", "serde", "connect/sdk",
	}},
	{"Cluster clients", []string{"internal/client", "internal/secure", "secure"}},
	{"Node", []string{"broker", "broker/internal", "broker/observe", "broker/dump"}},
	{"Requests", []string{"broker/request"}},
	{"Coordinators", []string{"broker/coordinator"}},
	{"Remote storage", []string{"broker/remote"}},
	{"Cluster", []string{"broker/cluster"}},
	{"Partitions", []string{"broker/partition"}},
	{"Policies", []string{"broker/policy"}},
	{"Metadata", []string{"broker/metadata"}},
	{"Storage", []string{"broker/storage"}},
	{"Broker basics", []string{"broker/config", "broker/event", "broker/kafka"}},
	{"I/O and protocols", []string{
		"disk", "net", "clock/sysclock", "clock/simclock", "clock/manual", "clock/clocktest", "acl", "audit",
		"internal/httpclient", "internal/profiling", "internal/protocol", "internal/security", "internal/testkit",
	}},
	{"Foundations", []string{
		"clock", "disk/vfs", "net/transport", "internal/base", "internal/codec", "internal/java", "internal/simhook",
		"internal/schema", "linearizability", "docs", "internal/manual",
	}},
}
