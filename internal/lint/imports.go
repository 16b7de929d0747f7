package lint

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
)

// importRule describes imports from one set of packages to another, including their subpackages.
type importRule struct {
	from, to []string
	why      string
}

// Groups of packages that the rules refer to.
var (
	services      = []string{"internal/service", "serde", "registry", "connect", "console", "sql", "mirror", "balancer", "rest", "streams", "connect/sdk"}
	servers       = []string{"registry", "connect", "console", "sql", "mirror", "balancer", "rest"}
	handlers      = []string{"broker/request/api", "broker/request/access", "broker/request/internal/fetchsession"}
	stateMachines = []string{"broker/partition/replica", "broker/cluster/controller", "broker/partition/coord", "broker/coordinator/group", "broker/coordinator/txn", "broker/coordinator/share/state", "broker/coordinator/share/window"}
	purePackages  = []string{
		"broker/storage/batch", "broker/storage/seglog", "broker/metadata/metarecord", "broker/metadata/metaimage",
		"broker/partition/replica", "broker/cluster/controller", "broker/partition/coord", "broker/coordinator/group",
		"broker/coordinator/txn", "broker/coordinator/share/state", "broker/coordinator/share/window",
		"broker/coordinator/share/pace", "broker/policy/quota", "broker/policy/tenancy", "broker/cluster/peerhealth",
		"broker/policy/telemetry", "broker/remote/tier/format", "broker/remote/tier/policy",
		"broker/partition/relay/bundle", "broker/partition/relay/receive",
	}
	realImplementations = []string{"disk/osfs", "net/tcp", "clock/sysclock", "disk/object/s3store", "disk/object/storeurl", "internal/base/sleep"}
	doubles             = []string{"disk/simfs", "net/simnet", "clock/simclock", "disk/memfs", "disk/faultfs", "clock/manual", "disk/vfs/vfstest", "net/transport/transporttest", "clock/clocktest", "broker/cluster/quorum/quorumtest", "disk/object/simstore", "disk/object/objecttest"}
)

// dataPackages lists the packages of the broker that a pure package may import, in addition to the other
// pure packages. They define data, and drive no I/O.
var dataPackages = []string{
	"broker/config", "broker/event", "broker/kafka", "broker/metadata", "broker/partition/groupconfig",
	"broker/policy/sasl", "broker/storage/buffer", "broker/storage/responsemem", "broker/storage/seal",
}

// forbiddenImports lists imports that are forbidden although the layers allow them. It also lists
// some upward imports, in order to give a more specific reason.
var forbiddenImports = [...]importRule{
	{[]string{"broker", "sim"}, realImplementations,
		"the program that embeds the broker chooses the real disk, network and clock; importing them here would bypass the simulator"},
	{[]string{"broker"}, doubles,
		"test doubles must not be linked into the binary"},
	{[]string{"broker"}, []string{"internal/testkit", "internal/lint", "internal/simhook/simcore"},
		"test helpers must not be linked into the binary"},
	{stateMachines, []string{"broker/request/api", "broker/request/server"},
		"a state machine must not depend on requests or connections, because it is model-checked and simulated without them"},
	{stateMachines, []string{"broker/partition/shard"},
		"the shard drives the state machine; the model checker could not step a state machine that depends on its shard"},
	{stateMachines, []string{"broker/storage/seglog/logdir", "broker/cluster/raftmeta"},
		"a state machine returns the data to write, and learns from an event when it is durable"},
	{purePackages, []string{"disk/vfs", "net/transport"},
		"a pure package must not depend on files or connections"},
	{purePackages, []string{"internal/base/inbox", "internal/simhook/yield", "internal/base/longlock", "internal/base/life", "internal/base/histogram", "internal/base/rate", "internal/base/fair"},
		"a pure package has a single caller and needs no queues, locks or concurrent counters"},
	{[]string{"broker/partition/replica"}, []string{"broker/cluster/controller", "broker/coordinator/group", "broker/partition/coord"},
		"state machines interact only through the shard and through records, so that each can be tested alone"},
	{[]string{"broker/cluster/controller"}, []string{"broker/partition/replica", "broker/coordinator/group", "broker/partition/coord"},
		"state machines interact only through the shard and through records, so that each can be tested alone"},
	{[]string{"broker/coordinator/group", "broker/coordinator/txn", "broker/partition/coord"}, []string{"broker/partition/replica", "broker/cluster/controller"},
		"a coordinator receives replayed records and append results, and must not depend on the log that stores them"},
	{[]string{"broker/storage/seglog"}, stateMachines,
		"the log only executes decisions that the state machines above it make"},
	{[]string{"broker/storage/seglog"}, []string{"broker/metadata/metaimage", "broker/metadata/metarecord"},
		"a log must be readable and recoverable without the cluster metadata"},
	{handlers, []string{"broker/cluster/controller", "broker/cluster/quorum", "broker/cluster/raftmeta"},
		"handlers reach the controller through its protocol, so that a local and a remote controller behave the same"},
	{handlers, []string{"disk/vfs"},
		"handlers read the log through the extents that a shard planned, never by path"},
	{[]string{"broker/request/server"}, []string{"broker/partition/shard", "broker/partition/replica", "broker/cluster/controller", "broker/coordinator/group", "broker/partition/coord", "broker/metadata/metaimage", "broker/storage/seglog"},
		"the server only transports frames; the handlers interpret them"},
	{[]string{"broker/partition/shard"}, []string{"net/transport", "broker/request/server"},
		"a shard that waits for a socket stalls all of its partitions"},
	{[]string{"broker/partition/shard"}, []string{"broker/cluster/controller", "broker/cluster/quorum", "broker/cluster/uplink"},
		"a shard follows the published metadata image and sends no requests"},
	{[]string{"broker"}, []string{"internal/httpclient", "internal/security/identity", "internal/security/kerberos", "internal/security/masterkey"},
		"the program that embeds the broker injects the clients of external systems"},
	{doubles, realImplementations,
		"a simulated disk, network or clock must not reach the real one"},
	{servers, servers,
		"services run as separate processes, and use each other only through their HTTP APIs"},
	{[]string{"internal"}, services,
		"the foundations must not depend on their users"},
	{services, []string{"broker"},
		"a service is a client of any Kafka cluster; expose what it needs as a request or a metric"},
	{[]string{"broker"}, services,
		"a program that embeds the broker must not compile the services"},
	{[]string{"linearizability"}, []string{"broker", "sim", "cmd", "net", "disk", "clock", "internal"},
		"the history checker must share no code with the system that it checks, or a shared bug would go undetected"},
	{[]string{"broker", "net", "disk", "clock"}, []string{"linearizability"},
		"test helpers must not be linked into the binary"},
	{[]string{"net", "disk", "clock", "internal", "secure"}, []string{"broker", "sim", "cmd"},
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
	{"broker/request/api", "broker/partition/replica", []string{"New", "Replica", "Config"}, stateMachineReason},
	{"broker/request/api", "broker/coordinator/group", []string{"New", "Machine", "Config"}, stateMachineReason},
	{"broker/request/api", "broker/partition/coord", []string{"New", "Machine", "Runtime", "Partition"}, stateMachineReason},
}

const stateMachineReason = "handlers send messages to the shard that owns a state machine; calling it from a connection's goroutine would be a data race"

// layerOf returns the index of a package's layer, and the longest entry of layers that matches the
// package. The index is -1 if no entry matches.
func layerOf(relPath string) (layer int, name string) {
	layer = -1
	for i, l := range layers {
		for _, candidate := range l.packages {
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
// layers or in impure does not belong to its parent, unless the parent is a top-level directory such as
// broker or internal.
func covered(relPath string, roots []string) bool {
	_, name := layerOf(relPath)
	if name == "broker/brokertest" { // it embeds the broker, and is no part of it
		return false
	}
	for _, subpackage := range impure {
		if within(relPath, subpackage) {
			name = subpackage
		}
	}
	for _, root := range roots {
		whole := root == "broker" || root == "net" || root == "disk" || root == "clock" || root == "internal" || root == "sim"
		if within(relPath, root) && (whole || len(name) <= len(root)) {
			return true
		}
	}
	return false
}

// Imports finds imports that violate the rules.
func Imports(s *Source) (findings []Finding) {
	for _, pkg := range s.Packages {
		if layer, _ := layerOf(relPath(pkg.Path)); layer < 0 && len(pkg.Files) > 0 {
			findings = append(findings, s.finding(pkg.Files[0], "%s has no layer: add it to internal/lint/layers.go", relPath(pkg.Path)))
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
	fromLayer, _ := layerOf(from)
	if !strings.HasPrefix(toPath, ModulePath) {
		return ""
	}
	toLayer, _ := layerOf(to)
	if toLayer < 0 {
		return "" // reported for that package
	}
	for _, a := range forbiddenImports {
		if covered(from, a.from) && covered(to, a.to) && !samePart(from, to, a.to) {
			return fmt.Sprintf("%s must not import %s: %s", from, to, a.why)
		}
	}
	if fromLayer > toLayer {
		return fmt.Sprintf("%s must not import %s: imports must point down, and the layer %q is above %q",
			from, to, layers[toLayer].name, layers[fromLayer].name)
	}
	drivesIO := within(to, "broker") && !covered(to, purePackages) && !covered(to, dataPackages)
	if covered(from, purePackages) && drivesIO {
		return fmt.Sprintf("%s must not import %s: a pure package must not depend on the code that drives it", from, to)
	}
	return ""
}

// samePart reports whether two packages belong to the same one of roots.
func samePart(a, b string, roots []string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return within(a, root) && within(b, root) })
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
