package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func serviceChecks() []check {
	return []check{
		{
			id: "service-down", severity: Broken, alerts: "MoldauServiceDown MoldauServiceCrashed", manual: "diagnose-a-cluster.md#services",
			when:   "An instance of a service has exited unexpectedly, or has not reported for 15 seconds.",
			remedy: "Start the instance again. If you have removed it, forget it with the command.",
			run:    servicesDown,
		},
		{
			id: "service-unready", severity: Broken, alerts: "MoldauServiceNotReady", manual: "diagnose-a-cluster.md#services",
			when:   "An instance is not ready, and started more than 20 seconds ago.",
			remedy: "Fix the cause in the service's log. The service then recovers automatically. Check again with the command.",
			run:    servicesUnready,
		},
		{
			id: "service-unreachable", severity: Broken, manual: "secure-the-services.md#run-services-on-several-hosts",
			when:   "A registry, a Connect worker or a SQL server of a node advertises a loopback address, although another instance of its group runs on another host.",
			remedy: "Give the service an address that the other hosts can reach, and restart the node.",
			run:    servicesUnreachable,
		},
		{
			id: "service-starting", severity: Unknown, manual: "diagnose-a-cluster.md#services",
			when:   "An instance is still starting.",
			remedy: "Wait, and check again.",
			run:    servicesStarting,
		},
		{
			id: "service-absent", severity: Unknown, manual: "diagnose-a-cluster.md#services",
			when:   "The state topic of Schema Registry, Connect, SQL or the balancer exists, but no instance is known.",
			remedy: "Start the service with its configuration; the command uses the defaults, or lists the properties. If it is running, allow its user to describe the cluster. If you no longer use it, delete the topic.",
			run:    servicesAbsent,
		},
		{
			id: "service-not-checked", severity: Unknown, alerts: "MoldauScrapeReduced", manual: "diagnose-a-cluster.md#services",
			when:   "A service's group has members, but no instance reports its health.",
			remedy: "Upgrade the service, and allow its user to describe the cluster. Then check again.",
			run:    servicesNotChecked,
		},
	}
}

const startupMs = 20_000

// footprint is what a service leaves in a cluster. Unlike its reports, that survives a restart of all brokers.
type footprint struct {
	kind, command            string
	protocolType             string // of its group
	topicPrefix, topicSuffix string // of its state topic, with the default configuration
}

var footprints = [...]footprint{
	{"registry", "registry", "sr", "_schemas", "_schemas"},
	{"connect", "connect", "connect", "", "connect-configs"},
	{"sql", "sql server", "", "_moldau-sql-", "_commands"},
	{"balancer", "balancer", "balancer", "_moldau-balancer", "_moldau-balancer"},
}

func servicesDown(e *evaluation) {
	for _, s := range e.services {
		if !s.Down() {
			continue
		}
		f := e.add(s.Kind, e.command("doctor --forget "+quote(s.URL)), "The %s has stopped reporting. It has crashed, is frozen or cannot reach the cluster.", instance(s))
		if s.Exit != "" {
			f.Cause, f.Detail = fmt.Sprintf("The %s has exited.", instance(s)), s.Exit
		}
		if s.Node != nil {
			f.Remedy = "Fix the cause in the node's log, or end the service's process if it is frozen. The node restarts it. Then check again."
			f.Command = e.command("doctor")
		}
	}
}

func servicesUnready(e *evaluation) {
	for _, s := range e.services {
		if !s.Down() && s.Unready != "" && s.Unready != "stopping" && s.UptimeMs > startupMs {
			e.add(s.Kind, e.command("doctor"), "The %s is not ready.", instance(s)).Detail = s.Unready
		}
	}
}

func servicesUnreachable(e *evaluation) {
	for _, s := range e.services {
		host := e.hostOf(s)
		if s.Group == "" || host == "" || !advertisesLoopback(s) {
			continue
		}
		i := slices.IndexFunc(e.services, func(peer healthapi.Service) bool {
			// Registries call only their leader, which may be the instance with a reachable address.
			mayWork := s.Kind == "registry" && !advertisesLoopback(peer)
			return peer.Kind == s.Kind && peer.Group == s.Group && !mayWork && e.hostOf(peer) != "" && e.hostOf(peer) != host
		})
		if i >= 0 {
			_, port, _ := admin.URLAddress(s.URL)
			f := e.add(s.Kind, e.command("doctor"), "The %s advertises a loopback address, so the instance on %s cannot reach it.", instance(s), e.hostOf(e.services[i]))
			f.Remedy = ReachableService(s.Kind, host, port) + "."
		}
	}
}

// ReachableService returns the properties that make a service of a node reachable from other hosts.
func ReachableService(kind, host string, port int) string {
	return fmt.Sprintf("If the nodes authenticate their clients, set moldau.services.inherit=true on each node. "+
		"Otherwise write listeners=http://%s to a file, with the corresponding address on each node, and pass it with --with %s=FILE",
		admin.Address(host, port), kind)
}

func advertisesLoopback(s healthapi.Service) bool {
	host, _, ok := admin.URLAddress(s.URL)
	return ok && admin.IsLoopback(host)
}

// hostOf returns the host of an instance, or "" if it is unknown or a loopback address.
func (e *evaluation) hostOf(s healthapi.Service) (host string) {
	host, _, _ = admin.URLAddress(s.URL)
	for _, b := range e.Brokers {
		if s.Node != nil && b.ID == *s.Node {
			host = admin.AddressHost(b.Address)
		}
	}
	if admin.IsLoopback(host) {
		return ""
	}
	return host
}

func servicesStarting(e *evaluation) {
	for _, s := range e.services {
		if !s.Down() && s.Unready != "" && s.UptimeMs <= startupMs {
			e.add(s.Kind, e.command("doctor"), "The %s is starting.", instance(s))
		}
	}
}

// unreported returns the services of which no instance reports. It returns none if no broker has passed
// on any reports, which is a finding of its own.
func (e *evaluation) unreported() (all []footprint) {
	if !slices.ContainsFunc(e.Brokers, func(b Broker) bool { return b.Report != nil }) {
		return nil
	}
	for _, p := range footprints {
		if !slices.ContainsFunc(e.services, func(s healthapi.Service) bool { return s.Kind == p.kind }) {
			all = append(all, p)
		}
	}
	return all
}

func (e *evaluation) runs(p footprint) bool {
	return p.protocolType != "" && e.HasMembers(p.protocolType)
}

func servicesAbsent(e *evaluation) {
	for _, p := range e.unreported() {
		i := slices.IndexFunc(e.Topics, func(t Topic) bool {
			return strings.HasPrefix(t.Name, p.topicPrefix) && strings.HasSuffix(t.Name, p.topicSuffix) && !e.mirrored(t.Name)
		})
		if i >= 0 && !e.runs(p) {
			e.add(p.kind, e.serviceCommand(p.command), "Topic %s holds the state of service %s, but no instance reports to the cluster.", e.Topics[i].Name, p.kind)
		}
	}
}

// serviceCommand returns the command that starts a service. A service takes its credentials only from its
// properties, so the command lists those if the cluster needs more than an address.
func (e *evaluation) serviceCommand(words string) string {
	if len(e.Flags) == 0 || len(e.Flags) == 2 && e.Flags[0] == "--brokers" {
		return e.command(words)
	}
	return "moldau " + words + " --help"
}

// mirrored reports whether a topic follows another cluster. A standby does not run the services.
func (e *evaluation) mirrored(topic string) bool {
	return slices.ContainsFunc(e.Mirrors, func(m mirrorinfo.Status) bool {
		return slices.ContainsFunc(m.Topics, func(t mirrorinfo.TopicStatus) bool { return t.Topic == topic && t.State != mirrorinfo.Promoted })
	})
}

func servicesNotChecked(e *evaluation) {
	for _, p := range e.unreported() {
		if e.runs(p) {
			e.add(p.kind, e.command("doctor"), "The group of service %s has members, but none of them reports its health.", p.kind)
		}
	}
}
