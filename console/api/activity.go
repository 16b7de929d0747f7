package api

import (
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/internal/client/admin"
)

// activityMax is the maximum number of changes in the activity log.
const activityMax = 1000

// Change is an entry of the activity log: a change that a user made through this console.
type Change struct {
	At      int64  `json:"at"`
	Cluster string `json:"cluster"`
	Who     string `json:"who"`
	Did     string `json:"did"`
	What    string `json:"what"`
	Values  string `json:"values,omitempty"` // as in audit.Entry
	Error   string `json:"error,omitempty"`  // why the change failed
}

type activity struct {
	mu   sync.Mutex
	list []Change
}

func (a *activity) add(c Change) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.list) >= activityMax {
		a.list = slices.Delete(a.list, 0, len(a.list)/10)
	}
	a.list = append(a.list, c)
}

// noteValues adds the properties of a change to the activity log. It shows only the values that the cluster would
// show, because an unknown name may be a misspelled secret.
func (r *request) noteValues(of admin.ConfigResource, changes []kadm.AlterConfig) {
	if r.URL.Query().Get("dry") != "" {
		return
	}
	entries, _ := r.admin().DescribeConfigs(r.Context(), of) // a failure hides all values
	isPublic := map[string]bool{}
	for _, e := range entries {
		isPublic[e.Name] = !e.Sensitive
	}
	var lines []string
	for _, c := range changes {
		if c.Value != nil && !isPublic[c.Name] {
			c.Value = new(audit.Hidden)
		}
		lines = append(lines, audit.Assignment(c.Name, "=", c.Value))
	}
	const valuesBytesMax = 1000
	all := strings.Join(lines, "\n")
	r.values = strings.Clone(all[:min(len(all), valuesBytesMax)])
}

// activities returns the cluster's audit log. If the caller cannot read one, it returns this console's own list.
// Its entries name topics, groups and users, so only callers with Describe permission on the cluster see the changes
// of other users.
func (a *API) activities(r *request) (any, error) {
	page, auditErr := r.readAudit()
	if auditErr == nil {
		return map[string]any{"audit": page}, nil
	}
	auditErr = OrOutage(r.Context(), auditErr)
	all := r.client == r.cluster.Client || r.seesCluster()
	me := callerName(r.Context())
	a.activity.mu.Lock()
	defer a.activity.mu.Unlock()
	out := []Change{}
	for _, c := range slices.Backward(a.activity.list) {
		isOwn := c.Who == me && me != anonymous
		if !isOwn && r.client != r.cluster.Client {
			c.Values = "" // they would require DescribeConfigs on each resource
		}
		if c.Cluster == r.cluster.Name && (all || isOwn) {
			out = append(out, c)
		}
	}
	return map[string]any{"changes": out, "most": activityMax, "auditError": errorText(auditErr)}, nil
}
