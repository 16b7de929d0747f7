package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/base/timeout"
)

// degradedTimeout limits a request for optional details while nodes are down.
const degradedTimeout = time.Second

// outage returns the text that each page shows while nodes are down. It needs no permission, because brokers list
// their addresses for each client.
func outage(r *request) (any, error) {
	return map[string]any{"text": outageText(r.cluster.Watch.Picture())}, nil
}

// outageText names the brokers that are down. It is empty if there are none and the cluster has a controller.
func outageText(p *watch.Picture) string {
	var names, sentences []string
	for _, n := range p.Down() {
		names = append(names, fmt.Sprintf("%d (%s)", n.ID, n.Address()))
	}
	if len(names) == 1 {
		sentences = append(sentences, "Broker "+names[0]+" is down.")
	} else if len(names) > 1 {
		sentences = append(sentences, "Brokers "+abbreviate(names)+" are down.")
	}
	if p.NoQuorum {
		sentences = append(sentences, "The cluster has no active controller, so it accepts no administrative changes.")
	}
	return strings.Join(sentences, " ")
}

// optional returns a copy of the request for details without which a page is still useful.
func (r *request) optional() (*request, context.CancelFunc) {
	if !r.cluster.Watch.Picture().Degraded() {
		return r, func() {}
	}
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, degradedTimeout)
	brief := *r
	brief.Request = r.WithContext(ctx)
	return &brief, cancel
}

// requireQuorum fails at once instead of a request that the brokers would forward to a missing controller.
func (r *request) requireQuorum(what string) error {
	if r.cluster.Watch.Picture().NoQuorum {
		return noQuorum(what)
	}
	return nil
}

func noQuorum(what string) error {
	const cause = " is unknown, because the cluster has no active controller: start a majority of the controllers"
	return httpError{http.StatusServiceUnavailable, what + cause}
}
