package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestConnectorLife runs the connectors that TestDatabaseLife and the MongoDB tests do not cover, while
// their external systems fail and change.
func TestConnectorLife(t *testing.T) {
	fakeidentity.Setenv(t, fakeidentity.Start(t).Env()...)
	for _, test := range []struct {
		name  string
		start func(*testing.T) opener // starts the servers that the seeds share
	}{
		{"mqtt-source", unshared(mqttSource)}, {"mqtt-sink", unshared(mqttSink)}, {"redis-sink", unshared(redisSink)},
		{"file-source", unshared(fileSource)}, {"file-sink", unshared(fileSink)}, {"http-source", unshared(httpSource)}, {"http-sink", unshared(httpSink)},
		{"s3-sink", s3Sink}, {"azure-blob-sink", azureSink}, {"gcs-sink", gcsSink}, {"iceberg-sink", icebergSink}, {"opensearch-sink", openSearchSink},
		{"postgres-sink", postgresSink}, {"mysql-sink", mysqlSink}, {"mongodb-sink", unshared(mongoSink)},
		{"bigquery-sink", unshared(bigQuerySink)}, {"snowflake-sink", unshared(snowflakeSink)}, {"redshift-sink", unshared(redshiftSink)},
		{"salesforce-bulk-source", unshared(salesforceBulkSource)}, {"salesforce-cdc-source", unshared(salesforceCDCSource)},
		{"salesforce-platform-event-source", unshared(salesforceEvents)}, {"salesforce-sink", unshared(salesforceSink)},
		{"servicenow-source", unshared(serviceNowSource)}, {"servicenow-sink", unshared(serviceNowSink)},
	} {
		t.Run(test.name, func(t *testing.T) {
			life := newLife(t)
			t.Parallel()
			open := test.start(t)
			life.Open = func(_ context.Context, trip *roundtrip.Trip) (*roundtrip.Subject, error) {
				s := newSystem(trip, test.name)
				open(s)
				return &s.Subject, nil
			}
			life.Run(t)
		})
	}
}

// opener prepares the external system of a seed. It calls system.sink or system.source.
type opener func(*system)

func unshared(open opener) func(*testing.T) opener { return func(*testing.T) opener { return open } }

// role is the role of the connector under test.
const role = "subject"

// system is a connector and its external system during one seed.
type system struct {
	roundtrip.Subject
	trip *roundtrip.Trip
	t    *testing.T
	// columns names the ID, the value, and the column that a schema change adds. It may have only the ID.
	columns []string
	widened bool
	serial  int
}

func newSystem(trip *roundtrip.Trip, class string) *system {
	s := &system{trip: trip, t: trip.T, columns: []string{"id", "v", "extra"}}
	s.Connectors = map[string]map[string]string{role: {}}
	s.set("connector.class=%s tasks.max=%d key.converter=json value.converter=json key.converter.schemas.enable=false value.converter.schemas.enable=false", class, 1+trip.Random.IntN(2))
	s.set("errors.tolerance=%s", s.pick("none", "all")) // an outage must not make a record count as invalid
	s.Events = map[roundtrip.Event]func(context.Context) error{roundtrip.Rescale: trip.Rescaling(role)}
	s.on(roundtrip.SchemaChange, func() { s.widened = true })
	return s
}

// set sets properties of the connector, which are separated by spaces.
func (s *system) set(format string, args ...any) {
	for property := range strings.FieldsSeq(fmt.Sprintf(format, args...)) {
		name, value, _ := strings.Cut(property, "=")
		s.Connectors[role][name] = value
	}
}

func (s *system) pick(choices ...string) string { return choices[s.trip.Random.IntN(len(choices))] }

func (s *system) toss() bool { return s.trip.Random.IntN(2) == 0 }

func (s *system) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// on defines an event that allows no loss.
func (s *system) on(event roundtrip.Event, play func()) {
	s.Events[event] = func(context.Context) error {
		play()
		return nil
	}
}

// outage defines an event during which the status must name one of the causes.
func (s *system) outage(event roundtrip.Event, set func(active bool), causes ...string) {
	s.Events[event] = func(ctx context.Context) error {
		set(true)
		defer set(false)
		return errors.Join(s.trip.Write(ctx), s.trip.Settle(ctx, roundtrip.Loss{Causes: causes}))
	}
}

// network returns a proxy for a port, and defines its events. In its failover, the address moves to
// another host with the same data, and the open connections become silent.
func (s *system) network(port int) *sdktest.Proxy {
	proxy := sdktest.NewProxy(s.t, port)
	s.Events[roundtrip.Freeze] = s.trip.Freezing(proxy)
	s.Events[roundtrip.Slow] = s.trip.Slowing(proxy.Delay)
	s.on(roundtrip.Failover, proxy.Abandon)
	return proxy
}

// serve returns the URL of a network in front of a service. Revoke denies all requests.
func (s *system) serve(service http.Handler) string {
	var denied atomic.Bool
	address := fakes.Serve(s.t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if denied.Load() {
			http.Error(w, "access denied", http.StatusForbidden)
			return
		}
		service.ServeHTTP(w, r)
	}))
	proxy := s.network(int(netip.MustParseAddrPort(strings.TrimPrefix(address, "http://")).Port()))
	s.outage(roundtrip.Revoke, func(active bool) {
		denied.Store(active)
		proxy.Cut() // ends the streaming calls
	}, "denied", "forbidden", " 403")
	return loopbackURL(proxy.Port)
}

// forward is like serve, for a server that the seeds share.
func (s *system) forward(address string) string {
	target, err := url.Parse(address)
	s.check(err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: target.Scheme, Host: target.Host})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, err error) {
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
	return s.serve(proxy) + target.Path
}

func loopbackURL(port int) string { return fmt.Sprint("http://127.0.0.1:", port) }

// call sends a request, and returns the response. A GET returns "" for status 404.
func (s *system) call(method, address, body string) string {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), method, address, strings.NewReader(body))
	s.check(err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	s.check(err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	s.check(err)
	if response.StatusCode == http.StatusNotFound && method == http.MethodGet {
		return ""
	}
	s.check(wait.Expect(response.StatusCode/100 == 2, "%s %s: %s: %s", method, address, response.Status, text))
	return string(text)
}
