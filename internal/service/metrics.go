package service

import (
	"context"
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/scrapetoken"
	"github.com/moldau/moldau/internal/security/totals"
)

// metrics serves /metrics. Labels can name groups, topics and connectors. If the service
// authenticates its callers or has a token file, only a caller who has a token or may describe the
// cluster receives those names. Other callers receive totals.
type metrics struct {
	all, reduced http.Handler
	tokens       scrapetoken.File
	server       *httpServer
}

func newMetrics(f *httpServer, registry *prometheus.Registry, tokens scrapetoken.File) *metrics {
	handler := func(series prometheus.Gatherer, reduced float64) http.Handler {
		own := prometheus.NewRegistry()
		gauge := func(name, help string, value func() float64) {
			own.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
		}
		gauge("moldau_scrape_reduced", "1 if this response has totals instead of names, because the caller is missing a permission.", func() float64 { return reduced })
		gauge("moldau_service_unready", "1 if the service is not ready to handle requests.", func() float64 {
			if f.state() != "" {
				return 1
			}
			return 0
		})
		return promhttp.HandlerFor(prometheus.Gatherers{series, own}, promhttp.HandlerOpts{MaxRequestsInFlight: 4, ErrorHandling: promhttp.ContinueOnError})
	}
	withoutNames := totals.Of(registry, "route", "status", "version", "state", "reason", "kind")
	return &metrics{all: handler(registry, 0), reduced: handler(withoutNames, 1), tokens: tokens, server: f}
}

// auth returns the simplest way to scrape all metrics.
func (m *metrics) auth() healthapi.ScrapeAuth {
	switch callers := m.server.callers; {
	case m.server.host.Settings.Bool("moldau.http.metrics.public"):
		return healthapi.ScrapeOpen
	case m.tokens.Path != "":
		return healthapi.ScrapeToken
	case callers.method == "NONE":
		return healthapi.ScrapeOpen
	case callers.byCertificate():
		return healthapi.ScrapeCertificate
	case callers.method == "BEARER":
		return healthapi.ScrapeOAuth
	}
	return healthapi.ScrapePassword
}

func (m *metrics) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	callers := m.server.callers
	switch {
	case m.auth() == healthapi.ScrapeOpen || m.tokens.Accepts(r):
		m.all.ServeHTTP(w, r)
	case callers.method == "NONE", r.Header.Get("Authorization") == "" && (!callers.byCertificate() || len(r.TLS.VerifiedChains) == 0):
		m.reduced.ServeHTTP(w, r)
	default:
		callers.authenticated(w, r, "", false, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch may, err := CallerOf(r.Context()).MayDescribeCluster(r.Context()); {
			case err != nil:
				Refuse(w, http.StatusServiceUnavailable, http.StatusServiceUnavailable, "cannot check the caller's permissions: "+err.Error())
			case may:
				m.all.ServeHTTP(w, r)
			default:
				m.reduced.ServeHTTP(w, r)
			}
		}))
	}
}

// MayDescribeCluster reports whether the caller has the Describe permission on the cluster. It is
// true for a nil Caller, and if the cluster has no authorizer.
func (c *Caller) MayDescribeCluster(ctx context.Context) (bool, error) {
	if c == nil {
		return true, nil
	}
	if c.rules != nil {
		a, err := c.rules.rules(ctx)
		return err == nil && a.Allowed(c.who, acl.Describe, acl.Cluster, acl.ClusterName), err
	}
	c.expirePermissions()
	if known := c.describesCluster.Load(); known != nil {
		return *known, nil
	}
	req := kmsg.NewPtrDescribeACLsRequest() // requires that permission, and the filter keeps the response small
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeCluster, kmsg.ACLResourcePatternTypeLiteral
	req.Operation, req.PermissionType = kmsg.ACLOperationDescribe, kmsg.ACLPermissionTypeDeny
	resp, err := askAnyBroker(ctx, c.clock, c.Client, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	may := err == nil || errors.Is(err, kerr.SecurityDisabled)
	if !may && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return false, permissionsUnknown{err}
	}
	c.describesCluster.Store(&may)
	return may, nil
}
