package lint

import (
	"fmt"
	"go/ast"
	"strings"
)

// layers lists the packages from the top layer down. A package may import its own subpackages and
// the packages of lower layers. allowedImports lists the exceptions.
//
// This table is policy. If it rejects an import, move the code or pass the dependency in from
// above. A change to the table changes the architecture and needs an ADR in docs/adr.
var layers = [...][]string{
	{"cmd", "tests", "bench", "tools", "internal/lint", "cmd/internal/logevents"},
	{"connect/command"}, // the main function of users' own Connect workers
	{"cmd/internal/cli"},
	{"cmd/internal/node"},
	{"sim"},
	{"deploy"},
	{"registry", "connect", "console", "sql", "mirror", "balancer"}, // services: clients of a cluster that never import each other
	{"streams", "connect/sdk"},                                      // libraries for users, which services may import
	{"service"},
	{"internal/declare"},
	{"internal/balance/clusterload"},
	{"internal/balance"},
	{"internal/balance/moves/executor"},
	{"serde", "internal/admin", "internal/kafkaclient/membership", "internal/kafkaclient/statetopic"},
	{"internal/admin/groupinfo", "internal/admin/tierinfo"},
	{"internal/mirroring"},
	{"internal/mirroring/mirrorinfo"},
	{"secure"}, // TLS and SASL configuration for the binary and the services; the broker receives the result
	{"internal/security/kerberos", "internal/security/masterkey"},
	{"broker"}, // only this package, which assembles a node, and not its subpackages
	{"broker/quorum/quorumtest"},
	{"broker/internal/convert"},
	{"broker/courier", "broker/internal/backup"},
	{"broker/api", "broker/quorum", "broker/uplink", "broker/fetcher"},
	{"broker/internal/share/leader"},
	{"broker/internal/repair"},
	{"broker/internal/tier"},
	{"broker/server", "broker/observe"},
	{"broker/dump"},
	{"broker/internal/keyring", "broker/internal/reseal"},
	{"broker/shard"},
	{"broker/cleaner"},
	{"broker/seglog/logdir", "broker/raftmeta", "broker/identity", "broker/metaimage/published"},
	{"broker/replica", "broker/controller", "broker/group", "broker/txn"},
	{"broker/internal/tier/policy"},
	{"broker/internal/tier/format"},
	{"broker/internal/tenancy", "broker/internal/telemetry"},
	{"broker/internal/keystate"},
	{"broker/internal/share/window"},
	{"broker/internal/share/state"},
	{"broker/coord", "broker/quota"},
	{"broker/internal/groupconfig"},
	{"broker/seglog", "broker/metaimage", "broker/config"},
	{"broker/metarecord"},
	{"broker/sasl", "broker/internal/seal"},
	{"broker/batch"},
	{"disk/object/storeurl"},
	{"disk/simfs", "disk/object/simstore", "disk/object/dirstore", "disk/object/s3store", "disk/object/objecttest"},
	{"net/simnet", "clock/simclock", "disk/osfs", "disk/memfs", "disk/faultfs", "disk/vfs/vfstest", "net/tcp", "net/memnet", "net/tlsnet", "net/transport/transporttest", "clock/sysclock", "clock/manual", "clock/clocktest"},
	{"broker/event"},
	{"broker/buffer"},
	{"internal/protocol/permission", "internal/protocol/tenant"},
	{"internal/protocol/backupapi"},
	{"internal/protocol/repairapi"},
	{"internal/protocol/mirrorapi"},
	{"acl", "audit"}, // the broker and the services share the authorization logic
	{"internal/protocol/encryption"},
	{"broker/kafka"},
	{"net/transport"},
	{"disk/vfs", "disk/object"},
	{"internal/base/timeout"},
	{"clock"},
	{"internal/base/inbox", "internal/base/ring", "internal/base/histogram", "internal/testkit/peer", "internal/testkit/firstrelease", "internal/simhook/simcore"},
	{"internal/testkit/fakes"}, // fakes of hosted services, for tests
	{"internal/security/providers", "internal/security/tlshost", "internal/security/redact"},
	{"internal/base/invariant", "internal/simhook/yield", "internal/simhook/mark", "internal/simhook/bound", "internal/base/life", "internal/simhook/guard", "internal/base/longlock", "internal/java/properties", "internal/security/jaas", "internal/kafkaclient/gap", "internal/kafkaclient/wake", "internal/kafkaclient/compression"},
	{"internal/balance/moves", "internal/admin/safestop", "internal/simhook/probe"},
	{"internal/codec/logical"},
	{"internal/codec/textenc", "internal/codec/avrobin"},
	{"linearizability"}, // the lowest layer: it may import no other package of this module
}

// importRule describes imports from one set of packages to another, including their subpackages.
type importRule struct {
	from, to []string
	why      string
}

// allowedImports lists the exceptions to the layers.
var allowedImports = [...]importRule{
	{[]string{"broker/raftmeta", "broker/quorum", "broker/identity"}, []string{"broker/metaimage/published", "broker/raftmeta"},
		"the code that applies committed records publishes the image, and a node's identity is checked against the Raft files"},
}

// Groups of packages that the rules refer to.
var (
	services            = []string{"service", "serde", "registry", "connect", "console", "sql", "mirror", "balancer", "streams", "connect/sdk"}
	stateMachines       = []string{"broker/replica", "broker/controller", "broker/coord", "broker/group", "broker/txn", "broker/internal/share/state", "broker/internal/share/window"}
	purePackages        = []string{"broker/batch", "broker/seglog", "broker/metarecord", "broker/metaimage", "broker/replica", "broker/controller", "broker/coord", "broker/group", "broker/txn", "broker/internal/share/state", "broker/internal/share/window", "broker/quota", "broker/internal/tenancy", "broker/internal/telemetry", "broker/internal/tier/format", "broker/internal/tier/policy"}
	realImplementations = []string{"disk/osfs", "net/tcp", "clock/sysclock", "disk/object/s3store", "disk/object/storeurl"}
	doubles             = []string{"disk/simfs", "net/simnet", "clock/simclock", "disk/memfs", "disk/faultfs", "clock/manual", "disk/vfs/vfstest", "net/transport/transporttest", "clock/clocktest", "broker/quorum/quorumtest", "disk/object/simstore", "disk/object/objecttest"}
)

// forbiddenImports lists imports that are forbidden although the layers allow them. It also lists
// some upward imports, in order to give a more specific reason.
var forbiddenImports = [...]importRule{
	{[]string{"broker", "sim"}, realImplementations,
		"the program that embeds the broker chooses the real disk, network and clock; importing them here would bypass the simulator"},
	{[]string{"broker"}, doubles,
		"test doubles must not be linked into the binary"},
	{[]string{"broker"}, []string{"internal/testkit/peer", "internal/lint", "internal/simhook/simcore"},
		"test helpers must not be linked into the binary"},
	{stateMachines, []string{"broker/api", "broker/server"},
		"a state machine must not depend on requests or connections, because it is model-checked and simulated without them"},
	{stateMachines, []string{"broker/shard"},
		"the shard drives the state machine; the model checker could not step a state machine that depends on its shard"},
	{stateMachines, []string{"broker/seglog/logdir", "broker/raftmeta"},
		"a state machine returns the data to write, and learns from an event when it is durable"},
	{purePackages, []string{"disk/vfs", "net/transport"},
		"a pure package must not depend on files or connections"},
	{purePackages, []string{"internal/base/inbox", "internal/simhook/yield", "internal/base/longlock", "internal/base/life", "internal/base/histogram"},
		"a pure package has a single caller and needs no queues, locks or concurrent counters"},
	{[]string{"broker/replica"}, []string{"broker/controller", "broker/group", "broker/coord"},
		"state machines interact only through the shard and through records, so that each can be tested alone"},
	{[]string{"broker/controller"}, []string{"broker/replica", "broker/group", "broker/coord"},
		"state machines interact only through the shard and through records, so that each can be tested alone"},
	{[]string{"broker/group", "broker/txn", "broker/coord"}, []string{"broker/replica", "broker/controller"},
		"a coordinator receives replayed records and append results, and must not depend on the log that stores them"},
	{[]string{"broker/seglog"}, stateMachines,
		"the log only executes decisions that the state machines above it make"},
	{[]string{"broker/seglog"}, []string{"broker/metaimage", "broker/metarecord"},
		"a log must be readable and recoverable without the cluster metadata"},
	{[]string{"broker/api"}, []string{"broker/controller", "broker/quorum", "broker/raftmeta"},
		"handlers reach the controller through its protocol, so that a local and a remote controller behave the same"},
	{[]string{"broker/api"}, []string{"disk/vfs"},
		"handlers read the log through the extents that a shard planned, never by path"},
	{[]string{"broker/server"}, []string{"broker/shard", "broker/replica", "broker/controller", "broker/group", "broker/coord", "broker/metaimage", "broker/seglog"},
		"the server only transports frames; the handlers interpret them"},
	{[]string{"broker/shard"}, []string{"net/transport", "broker/server"},
		"a shard that waits for a socket stalls all of its partitions"},
	{[]string{"broker/shard"}, []string{"broker/controller", "broker/quorum", "broker/uplink"},
		"a shard follows the published metadata image and sends no requests"},
	{services, []string{"broker"},
		"a service is a client of any Kafka cluster; expose what it needs as a request or a metric"},
	{[]string{"broker"}, services,
		"a program that embeds the broker must not compile the services"},
	{[]string{"linearizability"}, []string{"broker", "sim", "cmd", "net", "disk", "clock", "internal"},
		"the history checker must share no code with the system that it checks, or a shared bug would go undetected"},
	{[]string{"broker", "net", "disk", "clock"}, []string{"linearizability"},
		"test helpers must not be linked into the binary"},
	{[]string{"net", "disk", "clock", "internal"}, []string{"broker", "sim", "cmd"},
		"the clock, network and disk interfaces and the low-level helpers must not depend on their users"},
}

// forbiddenUses lists names that a package must not use, although it may import their package for
// its message types.
var forbiddenUses = [...]struct {
	from  string
	pkg   string
	names []string
	why   string
}{
	{"broker/api", "broker/replica", []string{"New", "Replica", "Config"}, stateMachineReason},
	{"broker/api", "broker/group", []string{"New", "Machine", "Config"}, stateMachineReason},
	{"broker/api", "broker/coord", []string{"New", "Machine", "Runtime", "Partition"}, stateMachineReason},
}

const stateMachineReason = "handlers send messages to the shard that owns a state machine; calling it from a connection's goroutine would be a data race"

// layerOf returns the index of a package's layer, and the longest entry of layers that matches the
// package. The index is -1 if no entry matches.
func layerOf(relPath string) (layer int, name string) {
	layer = -1
	for i, paths := range layers {
		for _, candidate := range paths {
			covers := within(relPath, candidate)
			if candidate == "broker" {
				covers = relPath == "broker"
			}
			if covers && len(candidate) > len(name) {
				layer, name = i, candidate
			}
		}
	}
	return layer, name
}

// covered reports whether a package belongs to one of roots. A subpackage with its own entry in
// layers does not belong to its parent, unless the parent is a top-level directory such as broker
// or internal.
func covered(relPath string, roots []string) bool {
	_, name := layerOf(relPath)
	for _, root := range roots {
		whole := root == "broker" || root == "net" || root == "disk" || root == "clock" || root == "internal" || root == "sim"
		if root == "internal" && (name == "cmd/internal/cli" || name == "cmd/internal/node") {
			continue // these are parts of the binary, not low-level helpers
		}
		if name == root || (whole && within(relPath, root)) {
			return true
		}
	}
	return false
}

// Imports finds imports that violate the rules.
func Imports(s *Source) (findings []Finding) {
	for _, pkg := range s.Packages {
		if layer, _ := layerOf(relPath(pkg.Path)); layer < 0 && len(pkg.Files) > 0 {
			findings = append(findings, s.finding(pkg.Files[0], "%s has no layer: add it to internal/lint/imports.go", relPath(pkg.Path)))
			continue
		}
		for _, file := range pkg.Files {
			for _, spec := range file.Imports {
				if why := importViolation(pkg.Path, importPath(spec)); why != "" {
					findings = append(findings, s.finding(spec, "%s", why))
				}
			}
			findings = append(findings, s.forbiddenUses(pkg, file)...)
		}
	}
	return findings
}

// importViolation returns the reason why one package must not import another, or "" if it may.
func importViolation(fromPath, toPath string) string {
	from, to := relPath(fromPath), relPath(toPath)
	fromLayer, fromName := layerOf(from)
	if !strings.HasPrefix(toPath, ModulePath) {
		return ""
	}
	toLayer, toName := layerOf(to)
	if toLayer < 0 {
		return "" // reported for that package
	}
	for _, a := range forbiddenImports {
		if covered(from, a.from) && covered(to, a.to) && fromName != toName {
			return fmt.Sprintf("%s must not import %s: %s", from, to, a.why)
		}
	}
	if fromLayer < toLayer || fromName == toName {
		return ""
	}
	for _, a := range allowedImports {
		if covered(from, a.from) && covered(to, a.to) {
			return ""
		}
	}
	return fmt.Sprintf("%s must not import %s: imports must point down, and %s is not in a lower layer than %s", from, to, toName, fromName)
}

// forbiddenUses finds names that a package must not use.
func (s *Source) forbiddenUses(pkg *Package, file *ast.File) (findings []Finding) {
	ast.Inspect(file, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		if !ok {
			return true
		}
		path, name := packageLevel(pkg.Info, id)
		for _, use := range forbiddenUses {
			if path == ModulePath+"/"+use.pkg && within(relPath(pkg.Path), use.from) {
				for _, forbidden := range use.names {
					if name == forbidden {
						findings = append(findings, s.finding(id, "%s must not use %s.%s: %s", use.from, use.pkg, name, use.why))
					}
				}
			}
		}
		return true
	})
	return findings
}
