package lint

import (
	"go/ast"
	"go/types"
	"slices"
)

// directIOAllowed lists the packages that may use the real clock, network and disk:
//   - the real implementations, the binary, and test helpers;
//   - the parts of the simulator that run outside the guest, and its self-test;
//   - internal/simhook/simcore, whose ProcessTime is the reference for all simulated clocks;
//   - connectors, each of which talks to one kind of external system;
//   - streams, which runs in users' programs (its logic is in streams/internal/engine);
//   - the connection of internal/security/kerberos to the operating system, and its test KDC;
//   - internal/security/masterkey, which reads key files and calls key servers for the injected master key;
//   - internal/security/identity and internal/httpclient/awsconfig, which share the real clock and files with the clouds' libraries;
//   - internal/client/kafkaclient/wake, violation and fetchlimit, which work inside franz-go and use its clock.
var directIOAllowed = []string{
	"internal/simhook/simcore", "sim/internal/overlay", "sim/internal/engine", "sim/internal/selftest", "sim/host", "sim/plant", "sim/internal/mutant", "sim/internal/inventory", "clock/sysclock", "net/tcp", "disk/osfs", "disk/object/s3store", "cmd", "tests", "tools", "bench", "internal/lint", "streams",
	"connect/connectors", "connect/internal/connectors", "connect/internal/conntest",
	"connect/sdk/sdktest", "internal/client/kafkaclient/wake", "internal/client/kafkaclient/violation",
	"internal/client/kafkaclient/fetchlimit",
	// Like streams, these use the runtime's time and randomness, which the simulator replaces.
	"sql/internal/engine", "sql/internal/rest", "sql/internal/function", "sql/internal/wasm", "internal/java/regex", "internal/java/timefmt",
	"sql/internal/ksqltest", "sql/internal/sqltest", // test harnesses
	"internal/client/admin", "internal/client/declare", "internal/client/clikit", "internal/base/sleep",
	"internal/security/kerberos/system", "internal/security/kerberos/kdctest", "internal/security/masterkey",
	"internal/security/identity", "internal/httpclient/awsconfig",
	"internal/testkit",
	"internal/security/mskiam",  // a signature needs the real time, as the AWS SDK does
	"internal/base/preempt",     // its system call has no effect except on Go's scheduler
	"sql/shell", "sql/examples", // command-line clients
	"internal/httpclient/blob", // a real implementation of disk/object
	// The first sets the permissions of the host's directories. Files in the second opens the files of connectors.
	"internal/security/privatedir", "connect/sdk",
	"sim/simtest", // runs in users' tests, on the clock of the process or of a synctest bubble
	// These choose the real clock and network for users' tests.
	"broker/brokertest", "registry/registrytest",
}

// anyName matches every name in a package.
const anyName = "*"

// directIONames lists the names that bypass an interface, each with the interface to use instead.
var directIONames = []struct {
	pkg   string
	names []string
	take  string
}{
	{"time", []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Timer", "Ticker"}, "clock.Clock"},
	{"context", []string{"WithTimeout", "WithTimeoutCause", "WithDeadline", "WithDeadlineCause"}, "clock.Clock, and a context that is cancelled"},
	{"os", []string{
		"Open", "OpenFile", "Create", "CreateTemp", "ReadFile", "WriteFile", "ReadDir", "Remove", "RemoveAll", "Rename",
		"Mkdir", "MkdirAll", "MkdirTemp", "Stat", "Lstat", "Truncate", "Link", "Symlink", "Readlink", "Chmod", "Chown",
		"Chtimes", "NewFile", "DirFS", "CopyFS", "OpenRoot", "OpenInRoot", "Pipe", "Chdir",
	}, "vfs.FS"},
	{"io/ioutil", []string{anyName}, "vfs.FS"},
	{"path/filepath", []string{"Walk", "WalkDir", "Glob", "EvalSymlinks"}, "vfs.FS"},
	{"net", []string{
		"Dial", "DialTimeout", "DialTCP", "DialUDP", "DialIP", "DialUnix", "Dialer", "Listen", "ListenTCP", "ListenUDP",
		"ListenIP", "ListenUnix", "ListenUnixgram", "ListenMulticastUDP", "ListenPacket", "ListenConfig", "FileConn",
		"FileListener", "FilePacketConn", "LookupHost", "LookupIP", "LookupAddr", "LookupCNAME", "LookupMX", "LookupNS",
		"LookupPort", "LookupSRV", "LookupTXT", "ResolveTCPAddr", "ResolveUDPAddr", "ResolveIPAddr", "ResolveUnixAddr",
		"Resolver", "DefaultResolver", "Interfaces", "InterfaceAddrs",
	}, "transport.Network"},
	{"crypto/tls", []string{"Dial", "DialWithDialer", "Dialer", "Listen"}, "transport.Network"},
	{"net/http", []string{
		"Get", "Head", "Post", "PostForm", "DefaultClient", "DefaultTransport", "DefaultServeMux", "Handle", "HandleFunc",
		"ListenAndServe", "ListenAndServeTLS", "Serve", "ServeTLS",
	}, "transport.Network, and a Server or Transport built on it"},
	{"crypto/rand", []string{anyName}, "clock.Entropy"},
	{"math/rand", []string{anyName}, "clock.Entropy, or a *rand.Rand of math/rand/v2 that is passed in"},
	{"os/exec", []string{anyName}, "nothing: only the binary may start processes"},
	{"os/signal", []string{anyName}, "nothing: only the binary may handle signals"},
	{"syscall", []string{anyName}, "the clock, network or disk interface"},
	{"golang.org/x/sys/unix", []string{anyName}, "the clock, network or disk interface"},
}

// DirectIO finds code that bypasses the clock, network and disk interfaces.
func DirectIO(s *Source) (findings []Finding) {
	for _, pkg := range s.Packages {
		if within(relPath(pkg.Path), directIOAllowed...) {
			continue
		}
		for _, file := range pkg.Files {
			ast.Inspect(file, func(n ast.Node) bool {
				if what := listensOrDials(pkg.Info, n); what != "" {
					findings = append(findings, s.finding(n, "%s bypasses the injected interfaces: use transport.Network", what))
				}
				if id, ok := n.(*ast.Ident); ok {
					if take := replacementFor(packageLevel(pkg.Info, id)); take != "" {
						object := pkg.Info.Uses[id]
						findings = append(findings, s.finding(id, "%s.%s bypasses the injected interfaces: use %s", object.Pkg().Path(), object.Name(), take))
					}
				}
				return true
			})
		}
	}
	return findings
}

// listensOrDials describes a use of net/http that reaches the network without calling a
// package-level function: a client without a transport, or a server that opens its own listener. It
// returns "" for any other node.
func listensOrDials(info *types.Info, n ast.Node) string {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		if method := info.Selections[n]; method != nil && ofHTTP(method.Obj(), "ListenAndServe", "ListenAndServeTLS") {
			return "net/http.Server." + method.Obj().Name()
		}
	case *ast.CompositeLit:
		named, ok := types.Unalias(info.TypeOf(n)).(*types.Named)
		if ok && ofHTTP(named.Obj(), "Client") && !slices.ContainsFunc(n.Elts, func(e ast.Expr) bool {
			field, ok := e.(*ast.KeyValueExpr)
			return ok && field.Key.(*ast.Ident).Name == "Transport"
		}) {
			return "net/http.Client without a Transport"
		}
	}
	return ""
}

func ofHTTP(object types.Object, names ...string) bool {
	return object.Pkg() != nil && object.Pkg().Path() == "net/http" && slices.Contains(names, object.Name())
}

// replacementFor returns the interface to use instead of a name, or "" if the name is allowed.
func replacementFor(pkg, name string) string {
	if pkg == "math/rand/v2" && !slices.Contains(seededNames, name) {
		return "clock.Entropy, or a *rand.Rand that is passed in"
	}
	for _, entry := range directIONames {
		if entry.pkg == pkg && (entry.names[0] == anyName || slices.Contains(entry.names, name)) {
			return entry.take
		}
	}
	return ""
}
