package clusterinit

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// votersDefault is the size of the metadata quorum, and the replication factor, if there are enough hosts.
const votersDefault = 3

// layout describes a cluster. It is stored in cluster.json, and has no secrets.
type layout struct {
	Name string `json:"name"`
	// Directory is the absolute path that the client files refer to.
	Directory string   `json:"directory"`
	Hosts     []host   `json:"hosts"`
	Services  []string `json:"services"`
	Store     string   `json:"store,omitempty"`
	// ReplicationPath is the default of new topics. It is empty if the brokers' own default applies.
	ReplicationPath string `json:"replicationPath,omitempty"`
	// Replicas is the default replication factor. It is 0 if the cluster started with too few brokers.
	Replicas int `json:"replicas,omitempty"`
	// RemovedID is the highest ID of a removed host. No new host gets it, because the old node may return.
	RemovedID int `json:"removedId,omitempty"`
	// CACert and CAKey are the absolute paths of the user's own certificate authority.
	CACert string `json:"caCert,omitempty"`
	CAKey  string `json:"caKey,omitempty"`
	// Fingerprint is empty until the first rotation replaces the secret from which it is derived.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Data is the hosts' data directory. It is empty for the default.
	Data string `json:"data,omitempty"`
	// Ports holds the ports that differ from the defaults.
	Ports map[string]int `json:"ports,omitempty"`
	// ExtraNames are in the certificates of all hosts.
	ExtraNames []string `json:"extraNames,omitempty"`
	// Properties holds the values of --set, by NAME or SERVICE:NAME.
	Properties map[string]string `json:"properties,omitempty"`
	// Origin is the store of another cluster, if this directory was created to restore that cluster's backup.
	Origin string `json:"origin,omitempty"`
	// Drill makes each restore of this directory a drill.
	Drill bool `json:"drill,omitempty"`
}

// role is a value of process.roles.
type role string

const (
	brokerOnly     role = "broker"
	controllerOnly role = "controller"
	combined       role = "broker,controller"
)

type host struct {
	Name  string `json:"name"`
	ID    int    `json:"id"`
	Role  role   `json:"roles"`
	Rack  string `json:"rack,omitempty"`
	Added bool   `json:"added,omitempty"` // by --add-hosts
	// Joins marks a controller that has replaced a lost one. It gets no list of voters, so that it can never form a
	// second cluster with other empty controllers.
	Joins      bool     `json:"joins,omitempty"`
	ExtraNames []string `json:"extraNames,omitempty"`
}

func (h host) isBroker() bool { return h.Role != controllerOnly }
func (h host) isVoter() bool  { return h.Role != brokerOnly }

// address returns HOST:PORT.
func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

func (l *layout) has(h host) bool { return slices.Contains(names(l.Hosts), h.Name) }

func (l *layout) withID(id int) (h host, exists bool) {
	for _, h := range l.Hosts {
		if h.ID == id {
			return h, true
		}
	}
	return host{}, false
}

// without returns the hosts that the other layout does not have.
func (l *layout) without(other *layout) []host {
	return l.where(func(h host) bool { return !other.has(h) })
}

func (l *layout) where(keep func(host) bool) []host {
	return slices.DeleteFunc(slices.Clone(l.Hosts), func(h host) bool { return !keep(h) })
}

// seeds returns the brokers that clients bootstrap from. A new host is omitted, so that it changes no client file.
func (l *layout) seeds() []host {
	return l.where(func(h host) bool { return h.isBroker() && !h.Added })
}

func names(hosts []host) (all []string) {
	for _, h := range hosts {
		all = append(all, h.Name)
	}
	return all
}

// isTrial reports whether all nodes run on this machine.
func (l *layout) isTrial() bool { return admin.IsLoopback(l.Hosts[0].Name) }

// add appends hosts with the next IDs.
func (l *layout) add(hostNames []string, template host) {
	for _, template.Name = range hostNames {
		template.ID = l.RemovedID + 1
		for _, h := range l.Hosts {
			template.ID = max(template.ID, h.ID+1)
		}
		l.Hosts = append(l.Hosts, template)
	}
}

// remove removes a broker. If it was a seed, all remaining brokers become seeds.
func (l *layout) remove(name string) error {
	i := slices.Index(names(l.Hosts), name)
	if i < 0 {
		return fmt.Errorf("%q is not a host of the cluster", name)
	}
	removed := l.Hosts[i]
	if removed.isVoter() {
		return fmt.Errorf("cannot remove %s, because it is a controller: use --replace-hosts %[1]s=NEW", name)
	}
	l.Hosts, l.RemovedID = slices.Delete(l.Hosts, i, i+1), max(l.RemovedID, removed.ID)
	if !removed.Added {
		for i := range l.Hosts {
			l.Hosts[i].Added = false
		}
	}
	return nil
}

// setRacks applies the pairs HOST=RACK of --racks.
func (l *layout) setRacks(pairs []string) error {
	var seen []string
	for _, pair := range pairs {
		name, rack, _ := strings.Cut(pair, "=")
		name = canonicalHost(name)
		i := slices.Index(names(l.Hosts), name)
		switch {
		case rack == "":
			return fmt.Errorf("invalid value %q for --racks: must be HOST=RACK", pair)
		case i < 0:
			return fmt.Errorf("invalid value %q for --racks: %q is not a host of the cluster", pair, name)
		case slices.Contains(seen, name):
			return fmt.Errorf("--racks lists the host %s twice", name)
		}
		l.Hosts[i].Rack, seen = rack, append(seen, name)
	}
	return nil
}

// chooseVoters gives the controller role to one or three brokers, in as many racks as possible.
func (l *layout) chooseVoters() {
	count := 1
	if len(l.Hosts) >= votersDefault {
		count = votersDefault
	}
	inRack := map[string]int{}
	for range count {
		best := -1
		for i, h := range l.Hosts {
			if !h.isVoter() && (best < 0 || inRack[h.Rack] < inRack[l.Hosts[best].Rack]) {
				best = i
			}
		}
		l.Hosts[best].Role = combined
		inRack[l.Hosts[best].Rack]++
	}
}

// isPlainWord reports whether a name needs no escapes in a properties file or in a shell.
func isPlainWord(name string) bool { return regexp.MustCompile(`^\w[\w.-]*$`).MatchString(name) }

// check validates the description, which can also come from an edited cluster.json.
func (l *layout) check() error {
	if !isPlainWord(l.Name) {
		return fmt.Errorf("invalid name %q: use letters, digits and the characters \"-_.\"", l.Name)
	}
	seen, ids := map[string]string{}, map[int]string{}
	for _, h := range l.Hosts {
		if err := l.checkHost(h); err != nil {
			return err
		}
		machine := h.Name
		if machine == "localhost" {
			machine = "127.0.0.1"
		}
		switch other, ok := seen[machine]; {
		case ok && other == h.Name:
			return fmt.Errorf("the host %s is listed twice: each host runs one node", h.Name)
		case ok:
			return fmt.Errorf("%s and %s are the same host", other, h.Name)
		case ids[h.ID] != "":
			return fmt.Errorf("%s and %s have the same ID", ids[h.ID], h.Name)
		}
		seen[machine], ids[h.ID] = h.Name, h.Name
	}
	switch voters := len(l.where(host.isVoter)); {
	case len(l.seeds()) == 0:
		return errors.New("the cluster needs a broker: use --hosts")
	case voters%2 == 0:
		return fmt.Errorf("%d controllers tolerate no more failures than %d: use 1, 3 or 5", voters, voters-1)
	case strings.ContainsFunc(l.Directory, func(r rune) bool { return r < ' ' }), strings.Contains(l.Directory, "${"):
		return fmt.Errorf("a properties file cannot refer to the directory %q: choose another --dir", l.Directory)
	case l.isTrial() && strings.ContainsAny(l.Directory, `,:${}\`):
		return fmt.Errorf("the directory of a trial, %q, must not contain any of , : $ { } \\: choose another --dir", l.Directory)
	}
	return errors.Join(l.checkData(), l.checkReplicationPath())
}

// checkReplicationPath rejects a default with which the cluster could create no topic.
func (l *layout) checkReplicationPath() error {
	switch {
	case l.ReplicationPath == "" || l.ReplicationPath == zones.PathNetwork:
		return nil
	case l.ReplicationPath != zones.PathStore:
		return fmt.Errorf("invalid value %q for --replication-path: must be %s or %s", l.ReplicationPath, zones.PathNetwork, zones.PathStore)
	case l.Store == "":
		return errors.New("--replication-path store requires --store")
	case l.seeds()[0].Rack == "": // either all brokers have a rack, or none
		return errors.New("--replication-path store requires --racks")
	}
	return nil
}

func (l *layout) checkHost(h host) error {
	if reason := hostProblem(h.Name); reason != "" {
		return fmt.Errorf("invalid host %q: %s", h.Name, reason)
	}
	hasRack := func(other host) bool { return other.Rack != "" }
	switch {
	case admin.IsLoopback(h.Name) != l.isTrial():
		return fmt.Errorf("%s and %s cannot reach each other: use only loopback addresses, or none", l.Hosts[0].Name, h.Name)
	case !slices.Contains([]role{brokerOnly, controllerOnly, combined}, h.Role):
		return fmt.Errorf("invalid roles %q of the host %s", h.Role, h.Name)
	case h.Rack != "" && !isPlainWord(h.Rack):
		return fmt.Errorf("invalid rack %q: use letters, digits and the characters \"-_.\"", h.Rack)
	case h.Rack == "" && h.isBroker() && slices.ContainsFunc(l.Hosts, hasRack):
		return fmt.Errorf("the host %s has no rack, but others do: add %[1]s=RACK to --racks", h.Name)
	}
	return nil
}

// canonicalHost returns the one spelling of a host that the files use.
func canonicalHost(name string) string {
	if ip, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(name, "["), "]")); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(name, "."))
}

// hostProblem returns the reason why a text is neither a host name nor an IP address, or "".
func hostProblem(name string) string {
	const nameLengthMax, label = 253, `[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?`
	ip, err := netip.ParseAddr(name)
	switch {
	case name == "":
		return "the list has an empty element"
	case ip == netip.IPv6Loopback(): // the path in ${file:PATH:KEY} cannot contain a colon
		return "for a trial, use 127.0.0.1"
	case err == nil && (ip.Zone() != "" || !ip.IsGlobalUnicast() && !ip.IsLoopback()):
		return "other hosts cannot connect to this address"
	case err == nil:
		return ""
	case strings.ContainsAny(name, ":@"):
		return "give only the host, without a scheme, a user or a port"
	case regexp.MustCompile(`(^|\.)\d+$`).MatchString(name):
		return "it is not a valid IPv4 address"
	case len(name) > nameLengthMax || !regexp.MustCompile(`^`+label+`(\.`+label+`)*$`).MatchString(name):
		return "a host name consists of letters, digits and hyphens, in labels that are separated by dots"
	}
	return ""
}
