package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
)

const (
	// degradedTimeout limits a request for optional details while nodes are down.
	degradedTimeout = time.Second
	// outageTimeout limits each read of a page while a part of the cluster is unavailable.
	outageTimeout = 4 * time.Second
)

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

// outageError ends a read that has waited for outageTimeout.
type outageError struct{ httpError }

func (e outageError) Unwrap() error { return e.httpError }

// limited returns a copy of a read that ends after outageTimeout if a part of the cluster is unavailable, or as soon as
// that is the case afterwards. On an available cluster, a read may take as long as it needs.
func (r *request) limited(what string) (*request, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(r.Context())
	go func() {
		for wait := outageTimeout; r.api.Clock.Sleep(wait, ctx.Done()); wait = degradedTimeout {
			if r.cluster.Watch.Picture().Unavailable() {
				text := what + " has not responded, because nodes are down: start them, or run 'moldau doctor'"
				cancel(outageError{httpError{http.StatusServiceUnavailable, text}})
			}
		}
	}()
	own := *r
	own.Request = r.WithContext(ctx)
	return &own, func() { cancel(nil) }
}

// OrOutage returns the error of a request, or the outage that has ended its context.
func OrOutage(ctx context.Context, err error) error {
	outage, ok := errors.AsType[outageError](context.Cause(ctx))
	if ok && err != nil {
		return outage
	}
	return err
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

// liveBrokerConfigs returns the configuration of a broker that responds.
func (r *request) liveBrokerConfigs() (map[string]string, error) {
	for _, n := range r.cluster.Watch.Glance(r.Context()).Nodes {
		if n.Down == "" {
			return r.configValues(admin.BrokerResource(n.ID))
		}
	}
	return nil, errors.New("no broker responds")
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
