package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Service is an instance of a Schema Registry or a Connect worker, from Moldau
// or from another vendor. Instances publish their address in the metadata of
// their group membership.
type Service struct {
	Kind   string `json:"kind"` // such as "registry" or "connect"
	Group  string `json:"group"`
	URL    string `json:"url"`
	Leader bool   `json:"isLeader"`       // the registry instance that handles writes
	Down   bool   `json:"down,omitempty"` // the instance has stopped reporting its health
}

// serviceKind returns the kind of service that uses a group protocol type, or "".
func serviceKind(protocolType string) string {
	switch protocolType {
	case "sr":
		return "registry"
	case "connect":
		return "connect"
	}
	return ""
}

// listServices returns the service instances that are members of a group. It
// omits the groups whose coordinators do not respond in time.
func (c *Client) listServices(ctx context.Context) []Service {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	listed, _ := c.adm.ListGroups(ctx)
	var names []string
	for _, g := range listed.Sorted() {
		if serviceKind(g.ProtocolType) != "" {
			names = append(names, g.Group)
		}
	}
	out := []Service{}
	if len(names) == 0 {
		return out
	}
	groups, _ := c.adm.DescribeGroups(ctx, names...)
	for _, g := range groups.Sorted() {
		for _, m := range g.Members {
			out = append(out, newService(g, m))
		}
	}
	slices.SortFunc(out, func(a, b Service) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.URL, b.URL)) })
	return out
}

// LocalService returns the URL of an instance of a kind of service, "registry" or "connect", that
// runs on this host. It returns "" if the cluster does not confirm such an instance. Only a member of
// the service's default group qualifies, and only if its URL is a loopback address.
func LocalService(ctx context.Context, client *kgo.Client, seeds []string, kind string) string {
	isLocal := func(address string) bool { host, _, _ := net.SplitHostPort(address); return IsLoopback(host) }
	if !slices.ContainsFunc(seeds, isLocal) {
		return "" // the loopback address of a member may belong to another host
	}
	groups, _ := kadm.NewClient(client).DescribeGroups(ctx, map[string]string{"registry": "schema-registry", "connect": "connect-cluster"}[kind])
	for _, g := range groups.Sorted() {
		for _, m := range g.Members {
			s := newService(g, m)
			if u, err := url.Parse(s.URL); err == nil && s.Kind == kind && IsLoopback(u.Hostname()) && IsLoopback(strings.TrimPrefix(m.ClientHost, "/")) {
				return s.URL
			}
		}
	}
	return ""
}

// LoopbackMember returns the IP address of a member of a service's group that connects from a selected
// address and advertises a loopback address. It returns "" if there is none, or if ctx ends first.
func LoopbackMember(ctx context.Context, client *kgo.Client, group string, selected func(address string) bool) (found string) {
	_ = Retry(ctx, func() error { // a failure leaves found empty
		groups, err := kadm.NewClient(client).DescribeGroups(ctx, group)
		for _, m := range groups[group].Members {
			address := strings.TrimPrefix(m.ClientHost, "/")
			u, invalid := url.Parse(newService(groups[group], m).URL)
			switch {
			case !selected(address):
			case groups[group].State != "Stable": // the response has the members' metadata only after the rebalance
				return kerr.CoordinatorLoadInProgress
			case invalid == nil && IsLoopback(u.Hostname()):
				found = address
			}
		}
		return err
	})
	return found
}

// IsLoopback reports whether a host name or an IP address always refers to this host.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

func newService(g kadm.DescribedGroup, m kadm.DescribedGroupMember) Service {
	s := Service{Kind: serviceKind(g.ProtocolType), Group: g.Group}
	joined, _ := m.Join.Raw()
	assigned, _ := m.Assigned.Raw()
	switch s.Kind {
	case "registry":
		var self struct {
			Scheme, Host string
			Port         int
		}
		var elected struct{ Master string }
		if json.Unmarshal(joined, &self) == nil && self.Host != "" {
			s.URL = fmt.Sprintf("%s://%s:%d", cmp.Or(self.Scheme, "http"), self.Host, self.Port)
		}
		s.Leader = json.Unmarshal(assigned, &elected) == nil && elected.Master == m.MemberID
	case "connect":
		if self, ok := m.Join.AsConnect(); ok {
			s.URL = strings.TrimSuffix(self.URL, "/")
		}
	}
	return s
}
