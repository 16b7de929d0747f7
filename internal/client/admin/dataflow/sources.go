package dataflow

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// connectRequestsMax limits the concurrent requests to a Connect worker.
const connectRequestsMax = 8

// Deployed lists the services that have topics or groups in a cluster.
type Deployed struct{ Connect, SQL, Mirrors bool }

// Deployed returns the services that the topics and groups reveal.
func (f *Facts) Deployed() (d Deployed) {
	d.Connect = slices.ContainsFunc(f.Groups, func(g Group) bool { return g.workers })
	for name := range f.Topics { //det:ok computes disjunctions
		d.Connect = d.Connect || strings.HasSuffix(name, "connect-configs")
		d.SQL = d.SQL || hasSQLPrefix(name)
		d.Mirrors = d.Mirrors || name == mirrorinfo.Topic
	}
	return d
}

// hasSQLPrefix reports whether a topic or a group belongs to Moldau SQL or ksqlDB.
func hasSQLPrefix(name string) bool {
	return strings.HasPrefix(name, "_moldau-sql-") || strings.HasPrefix(name, "_confluent-ksql-")
}

// Service is the REST API of a service, with the user's credentials.
type Service struct {
	Endpoint *jsonapi.Endpoint // nil if the address is unknown
	Setting  string            // the property or flag that sets the address
}

// Sources holds the clients that gather facts.
type Sources struct {
	Client *kgo.Client // has the user's credentials
	// Observer finds the topics of transactions. Only the topics and groups in Facts are looked up.
	Observer     *kgo.Client
	Clock        clock.Clock
	Connect, SQL Service
	Deployed     Deployed
	Masked       []string // the topics whose records the errors of queries must not quote
}

// Complete adds all other facts to the topics and groups in f. It queries the sources concurrently until
// ctx is done, and adds a Gap for each one that fails.
func (s Sources) Complete(ctx context.Context, f *Facts) {
	f.nowMs = s.Clock.Wall()
	parts := []struct {
		what string
		read func(context.Context, *Facts) error // each sets its own field
	}{
		{"connectors", s.readConnectors},
		{"SQL queries", s.readCatalog},
		{"mirrors", s.readMirrors},
		{"dead letter topics of share groups", s.readDeadLetters},
		{"outputs of Streams applications", s.readTransactions},
	}
	errs := make([]error, len(parts))
	var all sync.WaitGroup
	for i, part := range parts {
		all.Go(func() { errs[i] = part.read(ctx, f) })
	}
	all.Wait()
	for i, err := range errs {
		if err != nil {
			f.Gaps = append(f.Gaps, Gap{parts[i].what, reason(err)})
		}
	}
}

func reason(err error) string {
	switch status := jsonapi.StatusOf(err); {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return "the request timed out"
	case status == http.StatusUnauthorized, status == http.StatusForbidden,
		errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed):
		return "access denied: " + firstLine(err.Error())
	}
	return firstLine(err.Error())
}

// missing returns the error for a service without an address.
func (s Service) missing(deployed bool) error {
	if !deployed {
		return nil
	}
	return errors.New("the address of the service is unknown: set " + s.Setting)
}

func (s Sources) readConnectors(ctx context.Context, f *Facts) error {
	if s.Connect.Endpoint == nil {
		return s.Connect.missing(s.Deployed.Connect)
	}
	worker := connectclient.New(*s.Connect.Endpoint, s.Clock, 0)
	entries, err := worker.List(ctx, true)
	if err != nil {
		return err
	}
	f.connectors = make([]connector, len(entries))
	slots := make(chan struct{}, connectRequestsMax)
	var all sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(entries)) {
		c := &f.connectors[i]
		c.name, c.Entry = name, entries[name]
		slots <- struct{}{}
		all.Go(func() {
			if !c.isSink() {
				c.active, c.activeErr = worker.Topics(ctx, name)
			}
			path := jsonapi.Path("connectors", name, "metrics")
			err := s.Connect.Endpoint.Call(ctx, http.MethodGet, path, nil, &c.history)
			c.lacksHistory = err != nil && jsonapi.StatusOf(err) != http.StatusNotFound // Kafka Connect has none
			<-slots
		})
	}
	all.Wait()
	return nil
}

func (s Sources) readCatalog(ctx context.Context, f *Facts) error {
	if s.SQL.Endpoint == nil {
		return s.SQL.missing(s.Deployed.SQL)
	}
	return s.SQL.Endpoint.Call(ctx, http.MethodGet, "/moldau/catalog?"+url.Values{"masked": s.Masked}.Encode(), nil, &f.catalog)
}

func (s Sources) readMirrors(ctx context.Context, f *Facts) (err error) {
	if s.Deployed.Mirrors {
		f.mirrors, err = mirrorinfo.Read(ctx, s.Client, s.Clock.Wall())
	}
	return err
}
