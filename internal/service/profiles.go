package service

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Profiler is the continuous profiler of a service's process.
type Profiler interface {
	// Handler serves the profiles. The service authorizes the requests.
	Handler() http.Handler
	// KeepsHistory reports whether Handler serves the last hour.
	KeepsHistory() bool
	// NeedsClusterID reports whether the service should call SetClusterID.
	NeedsClusterID() bool
	SetClusterID(id string)
}

// profilingSettings returns the settings that the program reads to create Edges.Profiler.
func profilingSettings() []Setting {
	return []Setting{
		{Name: "moldau.profiling.enable", Kind: Bool, Default: "false", Doc: "Whether to keep the CPU and allocation profiles of the last hour for the console. A service that a node starts inherits this and the following properties."},
		{Name: "moldau.pyroscope.url", Doc: "URL of a Pyroscope server to push profiles to."},
		{Name: "moldau.pyroscope.tenant", Doc: "Tenant of the pushed profiles."},
		{Name: "moldau.pyroscope.user", Doc: "User for basic authentication with Pyroscope."},
		{Name: "moldau.pyroscope.password", Doc: "Password for basic authentication with Pyroscope."},
		{Name: "moldau.pyroscope.tags", Kind: List, Doc: "Tags of the pushed profiles, each as name=value. The tag cluster is the cluster ID by default."},
	}
}

// profilesPrefix starts the paths of Profiler.Handler.
const profilesPrefix = "/debug/p"

// isProfileRequest reports whether the profiler handles a request.
func (f *httpServer) isProfileRequest(r *http.Request) bool {
	return f.host.edges.Profiler != nil && strings.HasPrefix(r.URL.Path, profilesPrefix)
}

// serveProfile serves the history to a caller who may describe the cluster, because labels name queries and
// connectors. Go's profiles require Alter, as a node's diagnostic files do, because a recording delays the history.
func (f *httpServer) serveProfile(w http.ResponseWriter, r *http.Request) {
	serve := func(w http.ResponseWriter, r *http.Request) {
		permission, check := "Alter", CallerOf(r.Context()).MayAlterCluster
		if r.URL.Path == healthapi.ProfilePath {
			permission, check = "Describe", CallerOf(r.Context()).MayDescribeCluster
		}
		may, err := check(r.Context())
		switch start := r.URL.Query().Get("start"); {
		case err != nil:
			Refuse(w, http.StatusServiceUnavailable, http.StatusServiceUnavailable, "cannot check the caller's permissions: "+err.Error())
		case !may:
			Refuse(w, http.StatusForbidden, http.StatusForbidden, "these profiles require the "+permission+" permission on the cluster")
		case start != "" && start != strconv.FormatInt(f.host.startMs, 10):
			Refuse(w, http.StatusConflict, http.StatusConflict, "another process now has this address")
		default:
			f.host.edges.Profiler.Handler().ServeHTTP(w, r)
		}
	}
	if f.callers.method == "NONE" {
		serve(w, r)
		return
	}
	// Unlike callers.serve, this exempts no request, although the console's pages need no authentication.
	f.callers.authenticated(w, r, "", false, http.HandlerFunc(serve))
}

// tagProfiles looks up the cluster's ID for the profiler, until it succeeds or the returned function is called.
func (h *Host) tagProfiles() (stop func(), err error) {
	profiler := h.edges.Profiler
	if profiler == nil || !profiler.NeedsClusterID() {
		return func() {}, nil
	}
	client, err := h.Client(kgo.WithLogger(kgo.BasicLogger(nil, kgo.LogLevelNone, nil))) // the service's other clients log outages
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(h.Life)
	var running sync.WaitGroup
	running.Go(func() {
		defer h.CloseClient(client)
		for again := true; again; again = h.Clock.Sleep(healthapi.Interval, ctx.Done()) {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{}
			if resp, err := req.RequestWith(ctx, client); err == nil && resp.ClusterID != nil {
				profiler.SetClusterID(*resp.ClusterID)
				return
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}, nil
}
