package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/connect/internal/monitor"
	"github.com/moldau/moldau/connect/worker"
)

const (
	// peerTimeout is how long a request for metrics waits for the other workers.
	peerTimeout = 3 * time.Second
	// peerBytesMax is the maximum size of another worker's metrics.
	peerBytesMax = 4 << 20
)

// connectorMetrics is the JSON form of the recent history of a connector.
type connectorMetrics struct {
	Series monitor.Series `json:"series"`
	// Missing lists the workers that have tasks of the connector but did not respond.
	Missing []string `json:"missing_workers"`
}

// metrics returns the history of a connector, merged from all workers that have its tasks.
func (a *api) metrics(r *http.Request) (int, any, error) {
	c, err := a.Herder.Known(r.PathValue("name"))
	if err != nil {
		return 0, nil, err
	}
	out := connectorMetrics{Series: a.Monitor.History(c.Name), Missing: []string{}}
	if r.Header.Get(forwardedHeader) != "" {
		return http.StatusOK, out, nil
	}
	var peers []string
	for i := range c.Tasks {
		id := a.Herder.TaskStatus(worker.TaskID{Connector: c.Name, Task: i}).WorkerID
		if id != "" && id != a.Herder.WorkerID() && !slices.Contains(peers, id) {
			peers = append(peers, id)
		}
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	go func() {
		a.Herder.Clock.Sleep(peerTimeout, ctx.Done())
		cancel()
	}()
	parts, errs := make([]connectorMetrics, len(peers)), make([]error, len(peers))
	var all sync.WaitGroup
	for i, peer := range peers {
		all.Go(func() { errs[i] = a.peerMetrics(ctx, peer, c.Name, r.Header.Get("Authorization"), &parts[i]) })
	}
	all.Wait()
	for i, peer := range peers {
		if out.Series.Merge(parts[i].Series); errs[i] != nil {
			a.Logger.Debug("cannot get the metrics of another worker", "worker", peer, "error", errs[i])
			out.Missing = append(out.Missing, peer)
		}
	}
	return http.StatusOK, out, nil
}

// peerMetrics requests the history of a connector from the worker with the given ID, with the
// caller's credentials. The ID must belong to a member of the group, because the credentials must
// not reach any other server.
func (a *api) peerMetrics(ctx context.Context, id, connector, authorization string, into *connectorMetrics) error {
	base, err := a.Herder.MemberURL(ctx, id)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+"/connectors/"+url.PathEscape(connector)+"/metrics", nil)
	if err != nil {
		return err
	}
	req.Header.Set(forwardedHeader, "1")
	if authorization != "" {
		req.Header.Set("Authorization", authorization)
	}
	resp, err := a.HTTP.Transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the worker returned %s", resp.Status)
	}
	return json.NewDecoder(io.LimitReader(resp.Body, peerBytesMax)).Decode(into)
}
