package service

import (
	"context"
	"log/slog"
	"net"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Definition describes a service.
type Definition struct {
	// Name is the name of the command and of the directory, such as registry, connect or console.
	Name string
	// Subcommand names the subcommand of Name that runs the service. It is empty if the command itself
	// does.
	Subcommand string
	// About is a one-line description for the help text, without a final period.
	About string
	// Port is the default HTTP port. Zero means any free port.
	Port int
	// Prefix is the prefix of Kafka client settings in the configuration files of the replaced
	// system, such as "kafkastore." for the registry. Settings without the prefix also apply.
	Prefix string
	// Remotes lists the prefixes of the client settings of other clusters that the service connects
	// to, such as "source.". Settings without the prefix never apply to such a cluster.
	Remotes []string
	// Credentials names credentials that the service uses although they are not in its settings. It is
	// empty if there are none.
	Credentials string
	// OnRequest excludes the service from `moldau start --with all`.
	OnRequest bool
	// OptionsVariable names the environment variable with the Java options of the replaced system, if
	// that is not KAFKA_OPTS. The options can name a JAAS file.
	OptionsVariable string
	// Settings lists the service's settings, in addition to the common ones.
	Settings []Setting
	// Check validates each property that passes the checks of Settings. It may be nil.
	Check func(Property) error
	// URLSetting names the setting that holds the URL at which browsers reach the service through a
	// reverse proxy. The service accepts that URL's host and origin, and serves each path both with
	// and without that URL's path as a prefix. It is empty if the service has no such setting.
	URLSetting string
	// GroupSetting names the setting whose value is equal among the instances that send requests to
	// each other. It is empty if the instances do not.
	GroupSetting string
	// IdleConnectionsSetting names the setting that limits the number of HTTP connections without a
	// request in the service's handler. It is empty if the service has no such limit.
	IdleConnectionsSetting string
	// StopWaitSetting names the setting for how long the service waits for its work at a shutdown. It is
	// empty if the service has no such setting.
	StopWaitSetting string
	// BodyBytesMax is the maximum size of a request body. Zero means 16 MiB.
	BodyBytesMax int64
	// Streaming adapts the server to an API that streams requests and responses. Listeners without
	// TLS also accept HTTP/2, and the service's handlers limit the size of request bodies. Clients
	// other than browsers may send any content type. A request counts as a change only if its handler
	// calls Audit.
	Streaming bool
	// Yields lowers the service's CPU priority. Set it if only people wait for the service, so that
	// Kafka clients take precedence when CPU time is short.
	Yields bool
	// HeapHeadroom is how many bytes the service's process may allocate between two garbage collections
	// while its live heap is smaller than that. It saves CPU time in a service that allocates for
	// each record. Zero means Go's default, and the GOGC variable takes precedence.
	HeapHeadroom int64
	// CallerOptions are added to the Kafka client of each authenticated caller.
	CallerOptions []kgo.Opt
	// WrapDial, if not nil, wraps the function that opens the service's connections.
	WrapDial func(dialFunc) dialFunc
	// Rights returns the ACLs, without a principal, that the service's user needs on a cluster with
	// an authorizer. It is nil if the service needs none.
	Rights func(*Settings) []acl.Rule
	// SecondUser is nil if all of the service's work has one user.
	SecondUser *SecondUser
	// Run runs the service. It returns nil after ctx is canceled, or an error if it cannot
	// continue. It is called again, with a new Host, if a state topic was replaced.
	Run func(ctx context.Context, h *Host) error
}

// SecondUser describes a user for work that needs permissions which the service's callers must not be able to use.
// A node that creates the service's user also creates this one, if Rights returns any ACL.
type SecondUser struct {
	// Name follows the prefix moldau- in the user's name.
	Name string
	// UserSetting and PasswordSetting name the settings in which the service receives the credentials.
	UserSetting, PasswordSetting string
	Rights                       func(*Settings) []acl.Rule
}

// Property is a property of a service's configuration, for Definition.Check.
type Property struct {
	Name, Value string
	// Known is false if the service ignores the property with a warning.
	Known bool
	// Replaced is the value of the previous line with this name in the same file, if there is one.
	Replaced string
}

// Edges holds a service's external dependencies, which are real in the binary and simulated in the
// simulator. Collectors and the fields after it are optional.
type Edges struct {
	// Life is canceled when the process dies. It is not canceled by a graceful stop, during which
	// the service still leaves its groups. In a real process it is context.Background().
	Life    context.Context
	Clock   clock.Clock
	Entropy clock.Entropy
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	Listen  func(address string) (net.Listener, error)
	// ReadFile reads the keys and certificates that the settings refer to.
	ReadFile func(name string) ([]byte, error)
	Logger   *slog.Logger
	// Hostname is the name by which other hosts reach this host.
	Hostname string
	// Collectors are exposed at /metrics in addition to the service's own metrics.
	Collectors []prometheus.Collector
	// Told is called once, with the URL of the HTTP server, when the service is ready.
	Told func(url string)
	// Getenv returns an environment variable.
	Getenv func(name string) string
	// LookupHost returns the addresses of a host name.
	LookupHost func(ctx context.Context, host string) ([]string, error)
	// Audit records a change or a denied request. It must not block.
	Audit func(audit.Entry)
	// Sibling returns the URL of another service of the node that started this service. managed is
	// false if the node does not run that service. The URL is empty while that service is not ready.
	Sibling func(name string) (url string, managed bool)
	// ReportToParent receives the service's health reports. If it is nil and ReportToCluster is set, the
	// service sends them to the brokers.
	ReportToParent  func(healthapi.Service)
	ReportToCluster bool
	// Probation comes from the node that has restarted the service.
	Probation Probation
	// Profiler is nil unless the process is profiled continuously.
	Profiler Profiler
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)
