package resolver

import (
	"cmp"
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/httpclient/sibling"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/registry/internal/store"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

const (
	requestTimeout = 10 * time.Second
	listBytesMax   = 8 << 20
	// followerLag is the delay before a rejected ID is looked up once more. The instance may not have read
	// a registration that its leader has just acknowledged.
	followerLag = 20 * time.Millisecond
	// routedURL is a placeholder. The transport supplies the address.
	routedURL = "http://schema-registry"
)

// HTTP returns a value of broker.Config.Schemas that calls a registry's REST API. urls lists at least one
// instance. authorization is the value of that header; if it is empty, a password in the URL applies.
func HTTP(urls []string, authorization string, transport http.RoundTripper) (func(schemaapi.Broker) schemaapi.Resolver, error) {
	var instances []*instance
	for _, url := range urls {
		service, err := sibling.New(sibling.Config{
			Kind: "registry", Setting: "confluent.schema.registry.url", URL: url, Authorization: authorization, Transport: transport,
		})
		if err != nil {
			return nil, err
		}
		i := &instance{service: service}
		client := httpclient.Over(i, requestTimeout)
		i.api.Endpoint = jsonapi.Endpoint{Name: "the registry at " + service.String(), URL: routedURL, HTTP: client, BytesMax: listBytesMax}
		i.texts, err = serde.NewRegistry(serde.Config{URL: routedURL, HTTP: client})
		if err != nil {
			return nil, err
		}
		instances = append(instances, i)
	}
	return func(b schemaapi.Broker) schemaapi.Resolver {
		return &remote{clock: b.Clock, instances: instances, cache: compiledCache{broker: b}}
	}, nil
}

type remote struct {
	clock     clock.Clock
	instances []*instance
	preferred atomic.Int32 // the instance that has responded last
	cache     compiledCache
}

// Resolve implements schemaapi.Resolver.
func (r *remote) Resolve(ctx context.Context, q schemaapi.Query) (*schemaapi.Schema, error) {
	result, err := r.failOver(ctx, q)
	if err != nil || !rejects(result) {
		return result, err
	}
	r.clock.Sleep(followerLag, ctx.Done())
	return r.failOver(ctx, q)
}

// failOver returns the result of the first instance that responds.
func (r *remote) failOver(ctx context.Context, q schemaapi.Query) (result *schemaapi.Schema, err error) {
	first := int(r.preferred.Load())
	for n := range r.instances {
		i := (first + n) % len(r.instances)
		if result, err = resolve(ctx, r.instances[i], &r.cache, q); err == nil {
			r.preferred.Store(int32(i))
			break
		}
	}
	return result, err
}

// instance implements catalog.
type instance struct {
	service *sibling.Service
	api     registryclient.Client
	texts   *serde.Registry
}

// RoundTrip sends a request with the configured credentials.
func (i *instance) RoundTrip(r *http.Request) (*http.Response, error) {
	return i.service.Send(r, sibling.Identity{})
}

// unlessNoSchema returns nil if the registry has no such schema. Another status 404 may mean a wrong URL.
func unlessNoSchema(err error) error {
	if jsonapi.CodeOf(err) == registryclient.NoSchema {
		return nil
	}
	return err
}

func (i *instance) numbers(ctx context.Context, guid schema.GUID) ([]int32, error) {
	var ids []store.ContextID
	err := i.api.Call(ctx, http.MethodGet, jsonapi.Path("schemas", "guids", guid.String(), "ids"), nil, &ids)
	if jsonapi.StatusOf(err) == http.StatusNotFound { // an older registry has no GUIDs, but it must be a registry
		_, err = i.subjects(ctx, 0)
	}
	return inDefaultContext(ids), err
}

func (i *instance) subjects(ctx context.Context, id int32) ([]string, error) {
	subjects, err := i.api.SubjectsOf(ctx, int(id), "", true)
	return subjects, unlessNoSchema(err)
}

func (i *instance) target(ctx context.Context, name string) (string, error) {
	settings, err := i.api.Settings(ctx, registryclient.Config, name, false)
	return cmp.Or(settings.Text("alias"), name), jsonapi.UnlessAbsent(err)
}

func (i *instance) text(ctx context.Context, id int32) (*serde.Stored, error) {
	return i.texts.StoredByID(ctx, id)
}
