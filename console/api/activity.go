package api

import (
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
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
	Error   string `json:"error,omitempty"` // why the change failed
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

// activities returns the changes that the caller may see. Entries name topics, groups and users, so
// only callers with Describe permission on the cluster see the changes of other users.
func (a *API) activities(r *request) (any, error) {
	all := r.client == r.cluster.Client
	if !all {
		_, err := r.admin().ListACLs(r.Context()) // requires Describe on the cluster
		all = err == nil || errors.Is(err, kerr.SecurityDisabled)
	}
	me := callerName(r.Context())
	a.activity.mu.Lock()
	defer a.activity.mu.Unlock()
	out := []Change{}
	for _, c := range slices.Backward(a.activity.list) {
		if c.Cluster == r.cluster.Name && (all || c.Who == me && me != anonymous) {
			out = append(out, c)
		}
	}
	return map[string]any{"changes": out, "most": activityMax}, nil
}
