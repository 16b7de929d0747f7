package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/console/api"
	"github.com/moldau/moldau/console/internal/signin"
	"github.com/moldau/moldau/console/internal/usage"
	"github.com/moldau/moldau/console/internal/web"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde"
)

const (
	uploadBytesMax = 64 << 20        // maximum size of an imported file
	serviceTimeout = 5 * time.Second // for requests to the Schema Registry and Connect
)

// heapHeadroom is the value of service.Definition.HeapHeadroom. A search allocates each response, and
// would otherwise start a collection after every few responses.
const heapHeadroom = 24 << 20

// Service returns the service definition of the console.
func Service() service.Definition {
	gate := &watch.Gate{}
	return service.Definition{
		Name: "console", About: "the web console", Port: 8080, Yields: true, HeapHeadroom: heapHeadroom, BodyBytesMax: uploadBytesMax, URLSetting: "moldau.console.url",
		Settings: []service.Setting{
			{Name: "moldau.console.name", Default: "this cluster", Doc: "Display name of the cluster in bootstrap.servers."},
			{Name: "moldau.console.clusters", Kind: service.List, Doc: "Additional clusters, each as name=host:port. Separate multiple brokers of one cluster with +."},
			{Name: "moldau.console.internal.topics", Kind: service.List, Doc: "Topics that count as internal, in addition to those of the brokers and the services. * matches any text."},
			{Name: serde.IgnoreRulesProperty, Kind: service.Bool, Default: "false", Doc: "Whether to write with schemas whose data contract rules Moldau cannot run. Conditions are then not checked, and fields that a rule encrypts are written in plaintext."},
			{Name: "moldau.console.read-only", Kind: service.Bool, Default: "false", Doc: "Reject all changes made through this console."},
			{Name: "moldau.console.masks", Kind: service.List, Doc: "Parts of records to mask, each as topic:value.path, topic:key or topic:header.name. A topic name that ends in * is a prefix."},
			{Name: "moldau.console.masks.except", Kind: service.List, Doc: "Users who see unmasked records after signing in."},
			{Name: "moldau.console.protobuf.descriptors", Kind: service.List, Doc: "Protobuf descriptor sets for records without a schema ID, as written by protoc --include_imports --descriptor_set_out."},
			{Name: "moldau.console.formats", Kind: service.List, Doc: "Formats of topics, each as topic:key=MESSAGE, topic:value=MESSAGE or topic:window=KIND. MESSAGE is the full name of a Protobuf message. KIND is time, session, store, none or a window size such as 5m. A topic name that ends in * is a prefix."},
			{Name: "moldau.console.search.rate", Kind: service.Number, Default: "0", Doc: "Maximum bytes per second that a search reads. With 0, a search reads as fast as it can without increasing broker latency."},
			{Name: "moldau.console.refresh.ms", Kind: service.Millis, Default: "5000", Doc: "Interval at which the console polls each cluster. The interval grows if polling is slow."},
			{Name: "schema.registry.url", Default: "http://127.0.0.1:8081", Doc: "URL of the cluster's Schema Registry. Leave empty if there is none. If this is not set, the console uses the registry of its node or host."},
			{Name: "moldau.console.url", Doc: "URL at which browsers reach the console, if it differs from the listener address. Behind a reverse proxy, include the path, as in https://ops.example.com/kafka."},
			{Name: "moldau.console.oidc.issuer", Doc: "Issuer URL of the OpenID Connect provider for single sign-on. Either the brokers must accept its tokens (OAUTHBEARER), or sasl.oauthbearer.expected.issuer must be set so that the console validates them. Leave empty to disable single sign-on."},
			{Name: "moldau.console.oidc.client.id", Doc: "OAuth client ID of the console at the OpenID Connect provider."},
			{Name: "moldau.console.oidc.client.secret.file", Doc: "File that contains the OAuth client secret. Leave empty for a public client."},
			{Name: "moldau.console.oidc.scopes", Kind: service.List, Default: "openid", Doc: "OAuth scopes to request from the provider."},
			{Name: "moldau.console.oidc.token", Default: "access", OneOf: []string{"access", "id"}, Doc: "Token to present to the brokers: the access token or the ID token."},
			{Name: "moldau.console.oidc.claim", Default: "sub", Doc: "Token claim that contains the username."},
			{Name: "moldau.console.sql.url", Default: "http://127.0.0.1:8088", Doc: "URL of a SQL server of the cluster. Leave empty if there is none. If this is not set, the console uses the server of its node."},
			{Name: "moldau.console.balancer.url", Doc: "URL of a balancer of the cluster. If this is not set, the console uses the balancer of its node, if there is one."},
			{Name: "connect.url", Default: "http://127.0.0.1:8083", Doc: "URL of a Connect worker of the cluster. Leave empty if there is none. If this is not set, the console uses the worker of its node or host."},
		},
		Run:   func(ctx context.Context, h *service.Host) error { return run(ctx, h, gate) },
		Check: checkMasks, Rights: requiredACLs, WrapDial: gate.Wrap,
		CallerOptions: append(producerOptions(), briefRetries()...),
	}
}

// producerOptions returns the options of every client that produces. The limit on a batch admits the
// largest record of an upload. The API keeps its batches within the limits of their topics.
func producerOptions() []kgo.Opt {
	return []kgo.Opt{kgo.RecordPartitioner(api.Partitioner()), kgo.ProducerBatchMaxBytes(uploadBytesMax)}
}

// requiredACLs returns the ACLs that the console needs to describe the cluster and read schemas.
// Each user sees only the part that they may describe themselves.
func requiredACLs(*service.Settings) []acl.Rule {
	return []acl.Rule{
		service.Right(acl.Describe, acl.Cluster, acl.ClusterName), service.Right(acl.DescribeConfigs, acl.Cluster, acl.ClusterName),
		service.Right(acl.Describe, acl.Topic, acl.Everything), service.Right(acl.DescribeConfigs, acl.Topic, acl.Everything),
		service.Right(acl.Describe, acl.Group, acl.Everything), service.Right(acl.Read, acl.Topic, "_schemas"),
	}
}

func run(ctx context.Context, h *service.Host, gate *watch.Gate) error {
	masks, err := parseMasks(h.Settings.List(masksSetting))
	if err != nil {
		return err
	}
	layouts, err := loadLayouts(h)
	if err != nil {
		return err
	}
	// The console could not tell whether a proxy has stripped this prefix from /api/clusters.
	if u, err := url.Parse(h.Settings.Text("moldau.console.url")); err == nil && strings.HasPrefix(u.Path+"/", "/api/") {
		return fmt.Errorf("invalid value %q for setting moldau.console.url: the path must not start with /api", u)
	}
	clusters, err := newClusters(h, gate)
	if err != nil {
		return err
	}
	var all sync.WaitGroup
	defer all.Wait()
	for _, c := range clusters {
		h.Metrics.MustRegister(watch.NewCollector(c.Name, c.Watch))
		c.Watch.ShareMemory(h.Memory, len(clusters))
		all.Go(func() { requireLevel(ctx, h, c.Client) })
		all.Go(func() { c.Watch.Run(ctx) })
		all.Go(func() { c.Usage.Run(ctx, len(clusters)) })
	}
	mux := http.NewServeMux()
	signIn, err := newSignIn(h)
	if err != nil {
		return err
	}
	asks := api.Config{Clusters: clusters, Clock: h.Clock, ReadOnly: h.Settings.Bool("moldau.console.read-only"), Masks: masks, Unmasked: h.Settings.List("moldau.console.masks.except"), SearchRate: int64(h.Settings.Number("moldau.console.search.rate"))}
	if signIn != nil {
		asks.SignedIn = signIn.SignedIn
		h.Welcome(signIn)
		mux.Handle("/api/sign-in", signIn)
		mux.Handle("/api/sign-in/", signIn)
		mux.Handle("/api/sign-out", signIn)
	}
	asks.Layouts = layouts
	asks.Entropy, asks.WatchCaller = h.Entropy, h.WatchCaller
	asks.Memory, asks.Decompressor = h.Memory, h.Decompressor
	handler := api.New(asks)
	defer func() {
		if err := handler.Close(); err != nil {
			h.Logger.Warn("the console stopped before its reassignments were complete", "error", err)
		}
	}()
	all.Go(func() { handler.WatchMasks(ctx, h.ReportMasks) })
	mux.Handle("/api/", handler)
	mux.Handle("/", web.Handler(h.Settings.Text("moldau.console.url")))
	h.Ready()
	return h.Serve(ctx, mux)
}

// requireLevel checks the level of a cluster as soon as it is reachable. The console must also start without
// the cluster, and changes nothing by itself.
func requireLevel(ctx context.Context, h *service.Host, client *kgo.Client) {
	for h.RequireLevel(ctx, client) != nil {
		if !h.Clock.Sleep(time.Second, ctx.Done()) {
			return
		}
	}
}

// newSignIn returns the sign-in handler, or nil if users do not sign in.
func newSignIn(h *service.Host) (*signin.Door, error) {
	s, c := h.Settings, signin.Config{URL: h.Settings.Text("moldau.console.url"), Clock: h.Clock, Entropy: h.Entropy, Logger: h.Logger, Life: h.Life}
	method := strings.ToUpper(s.Text("authentication.method"))
	if method == "CERTIFICATE" { // browsers present the certificate automatically
		method = "NONE"
	}
	c.Passwords = method == "BASIC"
	if issuer := s.Text("moldau.console.oidc.issuer"); issuer != "" {
		if method == "NONE" {
			return nil, errors.New("moldau.console.oidc.issuer requires authentication: set authentication.method=BEARER, or BASIC to allow passwords too")
		}
		c.Provider = &signin.Provider{
			Issuer: issuer, ClientID: s.Text("moldau.console.oidc.client.id"), Scopes: s.List("moldau.console.oidc.scopes"), IDToken: strings.EqualFold(s.Text("moldau.console.oidc.token"), "id"),
			Claim: s.Text("moldau.console.oidc.claim"), HTTP: h.HTTP(), Clock: h.Clock,
		}
		if file := s.Text("moldau.console.oidc.client.secret.file"); file != "" {
			raw, err := h.ReadFile(file)
			var text string
			if err == nil {
				text, err = textfile.Decode(raw)
			}
			if err != nil {
				return nil, fmt.Errorf("setting moldau.console.oidc.client.secret.file: %w", err)
			}
			c.Provider.Secret = strings.TrimSpace(text)
		}
	}
	if method == "NONE" {
		return nil, nil
	}
	signIn, err := signin.New(c)
	if err != nil {
		return nil, fmt.Errorf("setting moldau.console.oidc.issuer: %w", err)
	}
	return signIn, nil
}

// newClusters returns the cluster of bootstrap.servers, followed by those in
// moldau.console.clusters.
func newClusters(h *service.Host, gate *watch.Gate) ([]*api.Cluster, error) {
	add := func(name string, opts ...kgo.Opt) (*api.Cluster, error) {
		opts = append(opts, kgo.RetryBackoffFn(backoff))
		client, err := h.Client(slices.Concat(opts, producerOptions(), []kgo.Opt{
			kgo.RequestRetries(2 * quickRetries), kgo.RetryTimeout(10 * time.Second),
			kgo.RecordDeliveryTimeout(30 * time.Second),
		})...)
		if err != nil {
			return nil, err
		}
		polling, err := h.Client(append(briefRetries(), opts...)...) // a poll that hangs must not delay the pages
		if err != nil {
			return nil, err
		}
		log := h.Logger.With("cluster", name)
		watcher := watch.New(kadm.NewClient(polling), nil, h.Clock, log, h.Settings.Millis("moldau.console.refresh.ms"))
		watcher.SetClient(polling)
		watcher.SetProbes(&watch.Probes{Gate: gate, Connect: func(address string) (*kgo.Client, func(), error) {
			probe, err := h.Client(kgo.SeedBrokers(address))
			return probe, func() { h.CloseClient(probe) }, err
		}})
		watcher.SetFinder(func(ctx context.Context, from watch.Record) (watch.Unread, error) {
			return firstUnread(ctx, client, from)
		})
		if err := watcher.MarkInternal(h.Settings.List("moldau.console.internal.topics")); err != nil {
			return nil, fmt.Errorf("setting moldau.console.internal.topics: %w", err)
		}
		own, err := h.Client(append(opts, kgo.RequestRetries(1))...) // a request that times out closes its connection
		if err != nil {
			return nil, err
		}
		monitor := usage.New(own, watcher.Picture, h.Clock, h.Settings.Millis("moldau.console.refresh.ms"))
		dial := func(caller *service.Caller, more ...kgo.Opt) (*kgo.Client, func(), error) {
			client, err := h.ClientAs(caller, slices.Concat(opts, more)...)
			return client, func() { h.CloseClient(client) }, err
		}
		return &api.Cluster{Name: name, Client: client, Dial: dial, Watch: watcher, Usage: monitor}, nil
	}
	first, err := add(h.Settings.Text("moldau.console.name"))
	if err != nil {
		return nil, err
	}
	first.Signed = true
	if err := attachServices(h, first); err != nil {
		return nil, err
	}
	clusters := []*api.Cluster{first}
	for _, text := range h.Settings.List("moldau.console.clusters") {
		name, brokers, ok := strings.Cut(text, "=")
		if !ok || name == "" || brokers == "" {
			return nil, fmt.Errorf("invalid value %q for setting moldau.console.clusters: must be name=host:port", text)
		}
		c, err := add(name, kgo.SeedBrokers(strings.Split(brokers, "+")...))
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", name, err)
		}
		clusters = append(clusters, c)
	}
	return clusters, nil
}
