package demo

import (
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/node"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// anyPort is the address of a listener for which the operating system picks the port.
const anyPort = "127.0.0.1:0"

// anyListener is the property that gives a service such a listener.
const anyListener = "listeners=http://" + anyPort

func propertiesFile(dir, service string) string { return filepath.Join(dir, service+".properties") }

// defaultAddresses returns the addresses at which clients look for a node and its services. The demo
// uses all of them or none, so that no client combines one cluster with the services of another.
func defaultAddresses(services []service.Definition) []string {
	all := []string{clikit.DefaultBrokers}
	for _, def := range services {
		if !def.OnRequest || def.Name == "rest" {
			all = append(all, fmt.Sprintf("127.0.0.1:%d", def.Port))
		}
	}
	return all
}

// available reports whether all addresses can be bound. It does not connect to them.
func available(addresses []string) bool {
	for _, address := range addresses {
		l, err := net.Listen("tcp", address)
		if err != nil || l.Close() != nil {
			return false
		}
	}
	return true
}

// retention returns the properties that make a node keep its records for one hour.
func retention() []config.Property {
	return []config.Property{{Name: "log.retention.ms", Value: "3600000"}, {Name: "log.roll.ms", Value: "600000"}}
}

// newNode returns a node that keeps all its files in dir, and that mirrors the cluster at the address warehouse.
func newNode(dir, warehouse string, services []service.Definition, defaultPorts bool, log io.Writer) (*node.Process, *readiness, error) {
	if strings.ContainsAny(dir, ",\\?#%\n") { // lists, properties files and URLs interpret these characters
		return nil, nil, fmt.Errorf("the demo cannot use the directory %q: set TMPDIR to a path without special characters", dir)
	}
	selected, err := configureServices(dir, warehouse, defaultPorts)
	if err != nil {
		return nil, nil, err
	}
	store := url.URL{Scheme: "file", Path: path.Join("/", filepath.ToSlash(dir), "store")}
	properties := []config.Property{
		{Name: "log.dirs", Value: filepath.Join(dir, "data")},
		{Name: "authorizer.class.name", Value: "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
		{Name: "super.users", Value: acl.Anonymous.String()}, // no client signs in
		{Name: "moldau.store.url", Value: store.String()},
		{Name: "moldau.backup.enable", Value: "true"},
		{Name: "moldau.backup.interval.ms", Value: "60000"},
		{Name: "moldau.backup.retention.ms", Value: "600000"},
		{Name: "group.initial.rebalance.delay.ms", Value: "0"},
		{Name: "moldau.log.level", Value: "warn"},
		{Name: "moldau.profiling.enable", Value: "true"},
		{Name: "moldau.services", Value: strings.Join(selected, ",")},
	}
	properties = append(properties, retention()...)
	listen := clikit.DefaultBrokers
	if !defaultPorts {
		listen = anyPort
		properties = append(properties, config.Property{Name: "moldau.http.listen", Value: anyPort})
	}
	cfg, report, err := config.Load(append(properties, config.Property{Name: "listeners", Value: "PLAINTEXT://" + listen + ",CONTROLLER://" + anyPort}))
	if err != nil {
		return nil, nil, err
	}
	bound := newReadiness(dir)
	return &node.Process{Config: cfg, Services: services, Warnings: report.Warnings, Stdout: bound, Stderr: log, Ready: bound.nodeReady}, bound, nil
}

// configureServices writes the properties files of the services, and returns the elements of moldau.services.
func configureServices(dir, warehouse string, defaultPorts bool) (selected []string, err error) {
	files := map[string][]string{
		"registry": nil,
		"rest":     nil,
		"mirror":   {"name=from-warehouse", "source.bootstrap.servers=" + warehouse, "schemas.topic=", "sync.acls=false"},
		"connect":  {"offset.flush.interval.ms=1000", "moldau.tables.warehouse=" + filepath.Join(dir, "tables")},
		"console":  {"moldau.console.name=demo", "moldau.console.refresh.ms=2000"},
		"sql":      {"ksql.streams.state.dir=" + filepath.Join(dir, "sql"), "ksql.streams.commit.interval.ms=500"},
	}
	common := []string{"moldau.log.level=warn"}
	if !defaultPorts {
		common = append(common, anyListener)
		files["sql"] = append(files["sql"], "moldau.sql.postgres.listener="+anyPort)
	} else {
		files["mirror"] = append(files["mirror"], anyListener) // it has no clients
	}
	for _, name := range clikit.SortedKeys(files) {
		file := propertiesFile(dir, name)
		if err := os.WriteFile(file, []byte(strings.Join(append(files[name], common...), "\n")), 0o600); err != nil {
			return nil, err
		}
		selected = append(selected, name+"="+file)
	}
	return selected, nil
}
