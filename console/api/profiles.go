package api

import (
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/moldau/moldau/console/internal/usage"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/profiling"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/service"
)

// profileBytesMax limits the response of a service.
const profileBytesMax = 16 << 20

func profile(r *request) (any, error) { return r.profile() }

// downloadProfile responds with a profile in the format of `go tool pprof`.
func downloadProfile(r *request, out *lines) error {
	p, err := r.profile()
	if err != nil {
		return err
	}
	name := fmt.Sprintf("%s-%s.pprof", r.URL.Query().Get("process"), p.Kind)
	out.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	out.begin("application/octet-stream")
	return profiling.WritePprof(out.w, p)
}

// profile requests a profile from the process that holds it, with the caller's credentials.
func (r *request) profile() (*healthapi.Profile, error) {
	h, err := r.history()
	if err != nil {
		return nil, err
	}
	query := r.URL.Query()
	want := healthapi.ProfileRequest{Kind: healthapi.ProfileKind(query.Get("kind"))}
	if want.Kind != healthapi.CPUProfile && want.Kind != healthapi.AllocationProfile {
		return nil, badRequest("invalid parameter kind: must be cpu or allocations")
	}
	want.FromMs, want.ToMs, err = r.timeRange()
	if err != nil {
		return nil, err
	}
	all := h.Processes()
	i := slices.IndexFunc(all, func(p usage.Process) bool { return p.ID == query.Get("process") })
	if i < 0 {
		return nil, httpError{http.StatusNotFound, "no broker or service has this ID"}
	}
	process := all[i]
	if !process.Profiled {
		return nil, httpError{http.StatusNotImplemented, healthapi.ErrNotProfiled.Error()}
	}
	if process.Kind != usage.BrokerKind {
		return r.serviceProfile(process, want)
	}
	ctx, cancel := r.bounded()
	defer cancel()
	var p healthapi.Profile
	if err := healthclient.Send(ctx, r.client.Broker(int(*process.Node)), healthapi.Request{Op: healthapi.OpProfile, Profile: &want}, &p); err != nil {
		return nil, fmt.Errorf("cannot read the profile of broker %d: %w", *process.Node, err)
	}
	return &p, nil
}

// checkAddress returns an error unless the caller's credentials may be sent to the URL of a service.
func (r *request) checkAddress(p usage.Process) error {
	u, err := url.Parse(p.URL)
	if err != nil {
		return err
	}
	remote := func(n watch.Node) bool { return !admin.IsLoopback(n.Host) }
	switch {
	case r.cluster.Services == nil:
		return httpError{http.StatusNotImplemented, "the profiles of this cluster's services require a console whose bootstrap.servers is this cluster"}
	case p.State == usage.Unreachable && u.Scheme != "https": // no certificate proves who has the port now
		return httpError{http.StatusBadGateway, "cannot request the profile of " + p.Name + ": " + p.Reason}
	case p.State == usage.Down || p.State == usage.Stopped: // another program may have taken its port
		return httpError{http.StatusBadGateway, p.Name + " is not running"}
	case r.cluster.IsSibling(p.Kind, p.URL):
		return nil
	case !p.Trusted: // any user who may describe the cluster can report any URL
		return httpError{http.StatusForbidden, "the console does not send your credentials to " + p.Name + ", because the user of that service may not alter the cluster"}
	case admin.IsLoopback(u.Hostname()) && slices.ContainsFunc(r.cluster.Watch.Picture().Nodes, remote):
		return httpError{http.StatusBadGateway, p.Name + " listens only on the loopback interface of its host: set moldau.services.inherit=true on its node, or set its listeners"}
	}
	return nil
}

func (r *request) serviceProfile(process usage.Process, want healthapi.ProfileRequest) (*healthapi.Profile, error) {
	if err := r.checkAddress(process); err != nil {
		return nil, err
	}
	ctx, cancel := r.bounded()
	defer cancel()
	number := func(n int64) []string { return []string{strconv.FormatInt(n, 10)} }
	query := url.Values{"kind": {string(want.Kind)}, "from": number(want.FromMs), "to": number(want.ToMs), "start": number(process.StartMs)}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, process.URL+healthapi.ProfilePath+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	if header := service.CallerOf(ctx).Authorization(); header != "" {
		req.Header.Set("Authorization", header)
	}
	resp, err := r.cluster.Services.RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("cannot reach %s: %w", process.Name, err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden: // status 401 would sign the user out of the console
		return nil, httpError{http.StatusForbidden, process.Name + " requires the credentials of a user who may describe the cluster"}
	case http.StatusConflict:
		return nil, fmt.Errorf("%s has restarted, or another process has its address", process.Name)
	default:
		return nil, fmt.Errorf("%s responded with status %d", process.Name, resp.StatusCode)
	}
	var p healthapi.Profile
	if err := json.NewDecoder(io.LimitReader(resp.Body, profileBytesMax)).Decode(&p); err != nil {
		return nil, fmt.Errorf("invalid profile from %s: %w", process.Name, err)
	}
	return &p, nil
}
