package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/console/internal/layout"
	"github.com/moldau/moldau/console/internal/usage"
	"github.com/moldau/moldau/console/records"
	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/codec/timeunit"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/serde/schema"
)

// Cluster is a Kafka cluster that the console shows.
type Cluster struct {
	Name   string
	Client *kgo.Client // uses the console's own credentials
	Watch  *watch.Watcher
	// Dial creates a client for a job, which acts as the caller. The caller is nil without authentication.
	Dial func(*service.Caller, ...kgo.Opt) (client *kgo.Client, close func(), err error)
	// Signed is true if callers authenticate against this cluster. Their requests then use their
	// own credentials.
	Signed bool
	// Decoder decodes records that were serialized with a Schema Registry. It is nil if there is no
	// registry.
	Decoder records.Decoder
	// DecoderOf returns the decoder for the request that ctx belongs to. If it is nil, Decoder is used.
	DecoderOf func(ctx context.Context) records.Decoder
	// EncoderOf returns the Encode function for the latest schema of a subject. It is nil if there
	// is no registry. A number for a date or a time has the given unit.
	EncoderOf func(ctx context.Context, subject string, unit timeunit.Unit) (Encode, error)
	// RewriterOf returns the Encode function for the schema, message type and wire format of an existing key or
	// value. header is its schema ID header, or nil. It is required if DecoderOf is set.
	RewriterOf func(ctx context.Context, data, header []byte) (Encode, error)
	// SchemaOf returns a version of a subject, or the latest one for -1. If it is nil, the pages show no
	// fields or samples, and imported CSV cells stay strings.
	SchemaOf func(ctx context.Context, subject string, version int) (schema.Schema, error)
	// LatestVersionOf returns the number of a subject's latest version. It is required if SchemaOf is set.
	LatestVersionOf func(ctx context.Context, subject string) (int, error)
	// Encoder serializes JSON with the latest schema of a subject. It is used only if EncoderOf is
	// nil, and is called for each record.
	Encoder func(ctx context.Context, subject string, text []byte) ([]byte, error)
	// Registry and Connect proxy requests to the Schema Registry and the Connect worker. Each is
	// nil if the service is not configured.
	Registry, Connect http.Handler
	// SQL sends a request whose URL has only a path to the SQL server. It is nil if that service is not
	// configured.
	SQL http.RoundTripper
	// Worker is like SQL, for the Connect worker.
	Worker http.RoundTripper
	// Balancer proxies requests to the balancer. It is nil if that service is not configured.
	Balancer http.Handler
	// Usage holds the history of the brokers and the services. It may be nil.
	Usage *usage.Monitor
	// Services sends requests to the URL that a service reports. IsSibling reports whether a URL belongs to
	// the console, to a service of its node or to a configured one. Both are nil for an additional cluster.
	Services  http.RoundTripper
	IsSibling func(kind, url string) bool
}

// Encode serializes JSON with a schema.
type Encode func(text []byte) ([]byte, error)

// Config configures an API.
type Config struct {
	Clusters []*Cluster // the first is the default
	Clock    clock.Clock
	ReadOnly bool
	Masks    []Mask
	// Entropy and WatchCaller are those of the service. Only jobs need them.
	Entropy     clock.Entropy
	WatchCaller func(context.Context, *service.Caller)
	// Unmasked lists the users to whom Masks do not apply.
	Unmasked []string
	// Layouts holds the formats of records that have no schema ID.
	Layouts layout.Config
	// SignedIn reports whether a request belongs to a browser session, from which the user can sign
	// out. It is nil if sign-in is disabled.
	SignedIn func(*http.Request) bool
	// SearchRate limits the bytes per second that a search reads. With 0, only the brokers' latency
	// limits a search.
	SearchRate int64
	// Memory and Decompressor are those of the service. Without them, each search has its own.
	Memory       *budget.Budget
	Decompressor *fetchlimit.Decompressor
}

// API serves the requests below /api/.
type API struct {
	Config
	activity  activity
	probes    probes
	facts     factCache
	jobs      jobTable
	mover     mover
	presences presenceCache
	producer  topicchange.Producer
	repeats   repeats
	mux       *http.ServeMux
}

// New returns an API for the given configuration.
func New(c Config) *API {
	a := &API{Config: c, mux: http.NewServeMux()}
	a.repeats.process, a.repeats.writes = c.Clock.Wall(), map[writeID]*write{}
	a.routes()
	return a
}

func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) { a.repeats.serve(w, r, a.mux) }

const at = "/api/clusters/{cluster}"

func (a *API) routes() {
	a.mux.HandleFunc("GET /api/clusters", a.clusters)
	a.read("/overview", overview)
	a.read("/outage", outage)
	a.read("/find", find)
	a.read("/activity", a.activities)
	a.read("/permissions", permissions)
	a.performanceRoutes()

	a.read("/topics", topics)
	a.read("/topic-defaults", topicDefaults)
	a.read("/topics/{topic}", topic)
	a.read("/topics/{topic}/state", func(r *request) (any, error) { return topicState(r) })
	a.read("/topics/{topic}/settings", topicSettings)
	a.read("/topics/{topic}/features", featuresOfTopic)
	a.read("/topics/{topic}/acls", topicACLs)
	a.read("/topics/{topic}/moves", listMoves)
	a.read("/topics/{topic}/writers", producers)
	a.read("/topics/{topic}/violations", violations)
	a.read("/topics/{topic}/validation/settings", validationSettings)
	a.change("POST /topics", "created topic", createTopic)
	a.change("DELETE /topics/{topic}", "deleted topic", deleteTopic)
	a.change("POST /topics/{topic}/settings", "changed the configuration of topic", changeTopicSettings)
	a.change("POST /topics/{topic}/validation/settings", "changed the configuration of topic", changeTopicSettings)
	a.change("POST /topics/{topic}/partitions", "added partitions to topic", addPartitions)
	a.change("POST /topics/{topic}/replicas", "reassigned partitions of topic", changeReplicas)
	a.change("DELETE /topics/{topic}/moves", "canceled the reassignment of topic", stopMoves)
	a.change("POST /topics/{topic}/empty", "deleted all messages of topic", emptyTopic)

	a.stream("GET /topics/{topic}/records", "", a.searchRecords)
	a.stream("GET /topics/{topic}/export", "", a.exportRecords)
	a.read("/topics/{topic}/record", a.oneRecord)
	a.change("POST /topics/{topic}/records", "produced a message to", writeRecord)
	a.read("/topics/{topic}/resend", resendDraft)
	a.change("POST /topics/{topic}/resend", "produced a message to", resend)
	a.change("POST /topics/{topic}/import", "started an import into", importRecords)
	a.read("/topics/{topic}/message-types", messageTypes)
	a.read("/topics/{topic}/dead-letter-sinks", deadLetterSinks)
	a.stream("POST /topics/{topic}/redrive", "started a redrive of", a.redrive)
	a.read("/jobs", listJobs)
	a.read("/topics/{topic}/jobs/{job}", showJob)
	a.change("POST /topics/{topic}/jobs/{job}/stop", "stopped a job of", stopJob)
	a.change("DELETE /topics/{topic}/jobs/{job}", "dismissed a job of", dismissJob)

	a.read("/groups", groups)
	a.read("/group", group)
	a.read("/group/state", func(r *request) (any, error) { return groupState(r) })
	a.read("/group/acls", groupACLs)
	a.read("/group/settings", groupSettings)
	a.read("/queues", queues)
	a.read("/queue", queue)
	a.change("POST /group/settings", "changed the configuration of group", changeGroupSettings)
	a.change("POST /group/offsets", "reset offsets of group", resetOffsets)
	a.change("DELETE /group/offsets", "deleted offsets of group", deleteOffsets)
	a.change("DELETE /group", "deleted group", deleteGroup)

	a.read("/backups", backups)
	a.read("/backups/points", restorePoints)
	a.read("/backups/source", backupSource)
	a.stream("POST /backups", "took a backup of", backUpNow)
	a.stream("POST /backups/verify", "verified restore point", verifyBackup)

	a.read("/nodes", nodes)
	a.read("/nodes/{node}/partitions", nodePartitions)
	a.read("/nodes/{node}/settings", nodeSettings)
	a.change("POST /nodes/{node}/settings", "changed the configuration of broker", changeNodeSettings)
	a.change("POST /elections", "elected preferred leaders for", elect)

	a.read("/access", access)
	a.read("/tenants", tenants)
	a.read("/mirrors", mirrors)
	a.read("/access/may", checkAccess)
	a.change("POST /access", "created an ACL for", addRule)
	a.change("POST /access/preset", "granted access to", grantPreset)
	a.change("DELETE /access", "deleted an ACL of", removeRule)
	a.read("/users/access", userAccess)
	a.read("/users/queries", userQueries)
	a.change("POST /users", "set the password of", setUser)
	a.change("DELETE /users", "removed user", removeUser)
	a.change("POST /quotas", "changed the quota of", setQuota)

	a.read("/flow", flow)
	a.read("/topics/{topic}/flow", topicFlow)

	a.read("/sql", sqlCatalog)
	a.stream("POST /sql", "", a.runSQL)

	a.read("/balance", balancePlan)
	a.proxy("/balancer/", "the balancer", func(c *Cluster) http.Handler { return c.Balancer }, "the balancer is not configured: set moldau.console.balancer.url")

	a.read("/schema/fields", schemaFields)
	a.read("/schema/sample", schemaSample)

	a.read("/manual", manualPage)
	a.read("/manual/search", searchManual)
	a.proxy("/registry/", "schemas", func(c *Cluster) http.Handler { return c.Registry }, "Schema Registry is not configured: set schema.registry.url")
	a.proxy("/connect/", "connectors", func(c *Cluster) http.Handler { return c.Connect }, "Kafka Connect is not configured: set connect.url")
}

// request is an HTTP request that addresses one cluster.
type request struct {
	*http.Request
	cluster *Cluster
	client  *kgo.Client  // has the credentials to use for this caller
	reader  *kadm.Client // reads what only the console shows
	api     *API
	about   string // the changed resource, for the activity log
	values  string // its new properties, as in audit.Entry
}

// httpError is an error with an HTTP status and a message for the user.
type httpError struct {
	status int
	text   string
}

func (p httpError) Error() string { return p.text }

func badRequest(text string) error { return httpError{http.StatusBadRequest, text} }

// firstCluster stands for the first cluster in a path, unless a cluster has this name.
const firstCluster = "-"

// request resolves the cluster that r addresses and the client to use for it.
func (a *API) request(r *http.Request) (*request, error) {
	if err := checkDryRun(r); err != nil {
		return nil, err
	}
	name := r.PathValue("cluster")
	i := slices.IndexFunc(a.Clusters, func(c *Cluster) bool { return c.Name == name })
	if i < 0 && (name != firstCluster || len(a.Clusters) == 0) {
		return nil, httpError{http.StatusNotFound, "unknown cluster"}
	}
	c := a.Clusters[max(i, 0)]
	client := c.Client
	caller := service.CallerOf(r.Context())
	switch {
	case caller != nil && c.Signed:
		client = caller.Client
	case caller != nil && r.Method != http.MethodGet: // the change would use the console's own credentials
		return nil, httpError{http.StatusForbidden, "cannot change this cluster because you signed in to a different one: run a separate console for it"}
	case caller != nil: // the ACLs of this cluster do not apply to the caller
		if may, err := caller.MayDescribeCluster(r.Context()); !may {
			return nil, cmp.Or[error](err, httpError{http.StatusForbidden, "access denied: additional clusters require the Describe permission on the cluster that you signed in to"})
		}
	}
	return &request{Request: r, cluster: c, client: client, reader: kadm.NewClient(client), api: a}, nil
}

// admin returns the client that performs all administrative changes.
func (r *request) admin() *admin.Client { return admin.NewClient(r.client, adminTimeout) }

// adminTimeout limits an administrative operation.
const adminTimeout = time.Minute

// bounded returns the context for an operation that retries until its context ends.
func (r *request) bounded() (context.Context, context.CancelFunc) {
	return timeout.Context(r.Context(), r.api.Clock, adminTimeout)
}

// read registers a GET route that responds with the result of f.
func (a *API) read(path string, f func(*request) (any, error)) {
	a.mux.HandleFunc("GET "+at+path, func(w http.ResponseWriter, r *http.Request) {
		req, err := a.request(r)
		var result any
		if err == nil {
			limited, cancel := req.limited("the cluster")
			defer cancel()
			result, err = f(limited)
			err = OrOutage(limited.Context(), err)
		}
		reply(w, result, req.explain(err))
	})
}

// change registers a route that modifies the cluster. Each call is recorded in the activity log.
func (a *API) change(pattern, did string, f func(*request) (any, error)) {
	method, path, _ := strings.Cut(pattern, " ")
	a.mux.HandleFunc(method+" "+at+path, func(w http.ResponseWriter, r *http.Request) {
		if a.ReadOnly {
			reply(w, nil, errReadOnly)
			return
		}
		req, err := a.request(r)
		var result any
		if err == nil {
			result, err = f(req)
		}
		a.logChange(req, did, err)
		reply(w, result, req.explain(err))
	})
}

var errReadOnly = httpError{http.StatusForbidden, "this console is read-only (moldau.console.read-only)"}

// logChange records a change, or its failure, in the activity log. Dry runs are not recorded.
func (a *API) logChange(r *request, did string, err error) {
	if r == nil || r.URL.Query().Get("dry") != "" {
		return
	}
	if r.about == "" {
		r.about = r.PathValue("topic") + r.PathValue("node")
	}
	service.Audit(r.Context(), "Console", r.about)
	a.activity.add(Change{
		At: a.Clock.Wall(), Cluster: r.cluster.Name, Who: callerName(r.Context()), Did: did, What: r.about,
		Values: r.values, Error: errorText(err),
	})
}

// stream registers a route with a streamed response. Each JSON object that f writes is flushed
// immediately. If the route modifies the cluster, did describes the change for the activity log.
func (a *API) stream(pattern, did string, f func(*request, *lines) error) {
	method, path, _ := strings.Cut(pattern, " ")
	a.mux.HandleFunc(method+" "+at+path, func(w http.ResponseWriter, r *http.Request) {
		if did != "" && a.ReadOnly {
			reply(w, nil, errReadOnly)
			return
		}
		req, err := a.request(r)
		if err != nil {
			reply(w, nil, err)
			return
		}
		out := &lines{w: w, control: http.NewResponseController(w), clock: a.Clock}
		err = req.explain(f(req, out))
		if did != "" {
			a.logChange(req, did, err)
		}
		if err != nil {
			if !out.begun {
				reply(w, nil, err)
				return
			}
			_ = out.object(map[string]string{"error": errorText(err)}) // fails only if the client has disconnected
		}
	})
}

// readOnlyPaths lists the proxied paths that change nothing, whatever the method. A pattern must
// match the whole path, because subject and connector names can contain any text.
var readOnlyPaths = [...]string{"registry/compatibility/subjects/*/versions", "registry/compatibility/subjects/*/versions/*", "connect/connector-plugins/*/config/validate"}

// isReadOnly reports whether a proxied request changes nothing.
func isReadOnly(r *http.Request) bool {
	parts := strings.SplitN(r.URL.EscapedPath(), "/", 5) // "", api, clusters, the cluster name, the rest
	return r.Method == http.MethodGet || slices.ContainsFunc(readOnlyPaths[:], func(params string) bool {
		same, _ := path.Match(params, parts[len(parts)-1]) // the patterns are valid
		return same
	})
}

// proxy registers a route that forwards requests to another service. Changes are recorded in the
// activity log.
func (a *API) proxy(below, of string, to func(*Cluster) http.Handler, none string) {
	a.mux.HandleFunc(at+below, func(w http.ResponseWriter, r *http.Request) {
		req, err := a.request(r)
		changes := !isReadOnly(r)
		switch {
		case err != nil:
			reply(w, nil, err)
		case to(req.cluster) == nil:
			reply(w, nil, httpError{http.StatusNotImplemented, none})
		case a.ReadOnly && changes:
			reply(w, nil, errReadOnly)
		case below == "/balancer/" && !changes && req.cluster.Signed && req.cluster.Watch.Picture().NoQuorum:
			reply(w, nil, noQuorum("the balance")) // the balancer would wait for the brokers to check the caller
		default:
			prefix := "/api/clusters/" + r.PathValue("cluster") + strings.TrimSuffix(below, "/")
			did, what, err := describeProxied(r, below, of)
			if err != nil {
				reply(w, nil, err)
				return
			}
			if !changes {
				limited, cancel := req.limited("the service")
				defer cancel()
				r = limited.Request
			}
			result := &statusRecorder{ResponseWriter: w, status: http.StatusOK}
			http.StripPrefix(prefix, to(req.cluster)).ServeHTTP(result, r)
			if !changes {
				return
			}
			req.about = what
			if err = nil; result.status >= http.StatusBadRequest {
				err = fmt.Errorf("failed with status %d", result.status)
			}
			a.logChange(req, did, err)
		}
	})
}

// statusRecorder records the status code of a response.
type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (a *statusRecorder) WriteHeader(status int) {
	a.status = status
	a.ResponseWriter.WriteHeader(status)
}

// Unwrap supports http.ResponseController.
func (a *statusRecorder) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// lines writes a streamed response.
type lines struct {
	w       http.ResponseWriter
	control *http.ResponseController
	clock   clock.Clock
	begun   bool
}

// stallTimeout is how long a client may take to read one part of a stream. Its search holds memory in the meantime.
const stallTimeout = 5 * time.Minute

// limitWrites applies stallTimeout until the caller calls the result. A write reports a closed connection.
func (l *lines) limitWrites() (end func()) {
	_ = l.control.SetWriteDeadline(time.UnixMilli(l.clock.Wall()).Add(stallTimeout))
	return func() { _ = l.control.SetWriteDeadline(time.Time{}) }
}

func (l *lines) begin(contentType string) {
	if !l.begun {
		l.w.Header().Set("Content-Type", contentType)
		l.w.Header().Set("Cache-Control", "no-store")
		l.w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold back a live tail
		l.begun = true
	}
}

func (l *lines) object(v any) error {
	l.begin("application/x-ndjson")
	line, err := json.Marshal(v)
	if err != nil {
		return err
	}
	defer l.limitWrites()()
	if _, err := l.w.Write(append(line, '\n')); err != nil {
		return err
	}
	return l.control.Flush()
}

// reply writes a JSON response, or err if it is not nil.
func reply(w http.ResponseWriter, result any, err error) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if err != nil {
		w.WriteHeader(status(err))
		outdated, _ := errors.AsType[conflict](err)
		result = struct {
			Error    string       `json:"error"`
			Conflict []difference `json:"conflict,omitempty"`
		}{errorText(err), outdated.differences}
	}
	if result == nil {
		result = struct{}{}
	}
	_ = json.NewEncoder(w).Encode(result) // fails only if the client has disconnected
}

// body decodes the JSON body of a request.
func body(r *request, into any) error {
	data, err := service.ReadJSON(r.Request)
	if err == nil {
		err = service.DecodeBody(data, into, service.KnownMembers)
	}
	if err != nil {
		return httpError{service.StatusOf(err, http.StatusBadRequest), invalidBody(err)}
	}
	return nil
}

// anonymous is the name that the API reports for an unauthenticated caller.
const anonymous = "anybody"

func callerName(ctx context.Context) string {
	if c := service.CallerOf(ctx); c != nil && c.Name != "" {
		return c.Name
	}
	return anonymous
}
